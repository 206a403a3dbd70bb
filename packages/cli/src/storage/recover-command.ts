import { existsSync } from "node:fs";
import { join } from "node:path";
import { type LogIndex, type NodeId, shown } from "@quorate/core";
import {
  planRecovery,
  type RecoverOptions,
  recoverReplica,
  type SurvivorElsewhere,
  verifyDataDir,
} from "@quorate/node";
import { instanceFileName } from "@quorate/forming";
import { type Command, Option } from "commander";
import { parseNodeId, parsePeerAddress } from "../shell/addresses.ts";
import { ask } from "../shell/ask.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { recoverHelp } from "../shell/help.ts";
import { checked, integer } from "../shell/options.ts";
import { print } from "../shell/output.ts";
import { dataDirJson } from "./log-text.ts";
import {
  instanceSteps,
  programSteps,
  renderNextSteps,
  renderPlan,
  renderSurvivor,
  rule,
} from "./recovery-text.ts";

interface RecoverSettings {
  readonly dataDir: readonly string[];
  readonly into?: string;
  readonly other?: readonly SurvivorElsewhere[];
  readonly from?: string;
  readonly id?: NodeId;
  readonly address?: string;
  readonly clusterId?: string;
  readonly upTo?: LogIndex;
  readonly reason?: string;
  readonly force: boolean;
  readonly yes: boolean;
  readonly report: boolean;
  readonly json: boolean;
}

/** Adds the command that recovers a group which has lost its majority. */
export function addRecover(program: Command, done: Done): void {
  program
    .command("recover")
    .description("recover a group that lost its majority for good, from a disk that survived")
    .requiredOption(
      "--data-dir <dir>",
      "the data directory of a surviving node; repeat it for each further one",
      collect,
    )
    .option("--into <dir>", "the directory to create; it must be missing or empty")
    .addOption(
      new Option(
        "--other <id=term/index,...>",
        "a surviving node on another machine, as --report printed it there",
      ).argParser(checkedList(parseOther)),
    )
    .option("--from <dir>", "the directory to continue from, if not the one that reaches furthest")
    .option(
      "--id <id>",
      "the id of the node in the new group; by default, its old one",
      checked(parseNodeId),
    )
    .option(
      "--address <host:port>",
      "where the other nodes will reach the recovered node",
      checked(parsePeerAddress),
    )
    .option(
      "--cluster-id <name>",
      "the name of the new group; by default, the old name and a suffix",
    )
    .option("--up-to <index>", "keep nothing after this entry", integer(1, Number.MAX_SAFE_INTEGER))
    .option("--reason <text>", "the reason for the recovery, which is recorded")
    .option(
      "--force",
      "accept the loss of entries that could be kept, as when --from is behind",
      false,
    )
    .option("--yes", "do not ask for confirmation", false)
    .option("--report", "print how far each log reaches, and change nothing", false)
    .option("--json", "print the report as JSON, one line per directory", false)
    .addHelpText("after", recoverHelp)
    .action(async (settings: RecoverSettings) => {
      try {
        done(await (settings.report ? report(settings) : recover(settings)));
      } catch (error) {
        throw dataDirError(error);
      }
    });
}

/** Reports how far the log of each survivor reaches. */
async function report({ dataDir, json }: RecoverSettings): Promise<number> {
  let isWhole = true;
  for (const path of dataDir) {
    const found = await verifyDataDir(path);
    if (found.log.identity === undefined && found.log.damages.length === 0) {
      throw new CommandError(`there is no log in ${path}`, exitStatus.notFound);
    }
    isWhole &&= found.log.damages.length === 0;
    print(json ? JSON.stringify(dataDirJson(found)) : renderSurvivor(found));
  }
  if (!json) print(rule);
  return isWhole ? exitStatus.ok : exitStatus.failed;
}

/** Shows the plan, asks for confirmation, and carries it out. */
async function recover(settings: RecoverSettings): Promise<number> {
  const { into, other, upTo, yes, dataDir, from, id, address, clusterId, reason, force } = settings;
  if (into === undefined) {
    throw new CommandError("give --into to recover, or --report for a report only");
  }
  const options: RecoverOptions = {
    ...{ dataDirs: dataDir, into, others: other, upToIndex: upTo },
    ...{ from, id, address, clusterId, reason, force },
  };
  const plan = await planRecovery(options);
  print(renderPlan(plan, into));
  if (!yes) {
    const answer = await ask(`\nTo continue, type the name of the group, ${plan.oldClusterId}: `);
    if (answer !== plan.oldClusterId) {
      const hint = process.stdin.isTTY ? "" : ". Without a terminal, give --yes";
      throw new CommandError(
        `that is not the name of the group; nothing was done${hint}`,
        exitStatus.refused,
      );
    }
  }
  // Does exactly what was shown, with the name that was shown.
  const { index, term } = await recoverReplica({ ...options, clusterId: plan.clusterId });
  const isOfInstance = existsSync(join(plan.from.path, instanceFileName));
  const steps = isOfInstance ? instanceSteps(plan.clusterId, into) : renderNextSteps(plan, into);
  print(`\nCreated ${into}, with entries up to ${term}/${index}.`);
  print(`${programSteps(plan, into, isOfInstance)}\n${steps}`);
  return exitStatus.ok;
}

function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

function checkedList<T>(
  parse: (text: string) => T,
): (text: string, before: readonly T[] | undefined) => readonly T[] {
  const parseOne = checked(parse);
  return (text, before = []) => [...before, parseOne(text)];
}

const otherPattern = /^(\d+)=(\d{1,15}\/\d{1,15}(?:,\d{1,15}\/\d{1,15})*)(,damaged)?$/;

function parseOther(text: string): SurvivorElsewhere {
  const [, id = "", ids = "", damaged] = otherPattern.exec(text) ?? [];
  if (id === "") throw new RangeError(`is ${shown(text)}, must be of the form 2=5/1230,5/1234`);
  const trail = ids.split(",").map((entry) => {
    const [term, index] = entry.split("/");
    return { term: Number(term), index: Number(index) };
  });
  return { id: parseNodeId(id), trail, isDamaged: damaged !== undefined };
}
