import { hasCode, RaftError } from "@quorate/core";
import { askInDirectory, type ControlReport } from "@quorate/node";
import type { ContinuationPlan } from "@quorate/forming";
import type { Command } from "commander";
import { ask } from "../shell/ask.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { continueHelp } from "../shell/help.ts";
import { nearbyDirectory } from "../shell/nearby.ts";
import { print } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";

interface ContinueSettings {
  readonly dataDir?: string;
  readonly yes: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

/** How long an instance has to tell its plan, in milliseconds. */
const planMs = 10_000;
/** How long it has to answer an order, in milliseconds. It gives up by itself after 90 s, and says why. */
const orderMs = 100_000;

/** Adds the command that continues a group which forms itself, and which waits for a lost majority. */
export function addContinue(program: Command, done: Done): void {
  program
    .command("continue")
    .description("let a group of instances go on without the voters that it waits for")
    .option(
      "--data-dir <dir>",
      "the data directory of a running instance (default: QUORATE_DATA_DIR, or ./quorate-data)",
    )
    .option("--yes", "do not ask for confirmation", false)
    .option("--dry-run", "print who is missing and what may be lost, and change nothing", false)
    .option("--json", "with --dry-run, print that as JSON", false)
    .addHelpText("after", continueHelp)
    .action(async (settings: ContinueSettings) => done(await continueGroup(settings)));
}

/** Shows the plan, asks for confirmation, and gives the order. */
async function continueGroup({ dataDir, yes, dryRun, json }: ContinueSettings): Promise<number> {
  if (json && !dryRun) throw new CommandError("--json needs --dry-run");
  const directory = dataDir ?? (await nearbyDirectory());
  const { plan, waitsFor } = await reportIn(directory);
  print(json ? printableJson({ ...plan, waitsFor }) : renderPlan(plan));
  if (plan.action === "impossible") {
    const wait = waitsFor === undefined ? "" : `. This instance waits: ${printable(waitsFor)}`;
    throw new CommandError(`the group cannot be continued now${wait}`, exitStatus.refused);
  }
  if (plan.action === "none" || dryRun) return exitStatus.ok;
  if (!yes) await confirm(directory, plan);
  print("\nWaiting up to 90 s for the group to serve. Ctrl-C does not take the order back.");
  await order(directory);
  print("The group serves again.");
  return exitStatus.ok;
}

async function reportIn(directory: string): Promise<ControlReport> {
  try {
    return await askInDirectory(directory, "plan", planMs);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    const remedy = hasCode(error, "unavailable")
      ? ". Run this command inside a running instance of version 0.5.0 or later, and name its data " +
        "directory with --data-dir. For fixed members, use quorate recover"
      : "";
    throw new CommandError(
      `${printable(directory)}: ${error.reason}${remedy}`,
      exitStatus.unavailable,
    );
  }
}

function renderPlan({ action, summary, missing, risks }: ContinuationPlan): string {
  const listed = (title: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : ["", title, ...items.map((item) => `  - ${printable(item)}`)];
  const voters = missing.map(({ id, address }) => `node ${id}${address && ` at ${address}`}`);
  return [
    printable(action === "none" ? `${summary} Nothing was done.` : summary),
    ...listed("These voters do not answer:", voters),
    ...listed("What may be lost or go wrong:", risks),
  ].join("\n");
}

/** Throws unless the user agrees to `plan`. That may take long, and holds only for the voters shown. */
async function confirm(directory: string, plan: ContinuationPlan): Promise<void> {
  if ((await ask('\nIf you accept this, type "continue": ')) !== "continue") {
    print("");
    const hint = process.stdin.isTTY ? "" : ". Without a terminal, give --yes";
    throw new CommandError(`not confirmed; nothing was done${hint}`, exitStatus.refused);
  }
  const gistOf = ({ action, missing }: ContinuationPlan): string =>
    JSON.stringify([action, missing]);
  if (gistOf((await reportIn(directory)).plan) === gistOf(plan)) return;
  throw new CommandError(
    "the group has changed since this was shown; nothing was done. Run the command again",
    exitStatus.refused,
  );
}

async function order(directory: string): Promise<void> {
  try {
    await askInDirectory(directory, "continue", orderMs);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    const reason = printable(error.reason);
    if (hasCode(error, "unavailable")) throw new CommandError(reason, exitStatus.unavailable);
    throw new CommandError(
      `${reason}\nThe order may or may not take effect. To see whether it has, run: quorate status`,
      exitStatus.unknown,
    );
  }
}
