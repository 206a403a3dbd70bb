import { hasCode, messageOf } from "@quorate/core";
import {
  DirectoryListener,
  replicaLabel,
  startMember,
  warnOfWeakSync,
  version,
} from "@quorate/node";
import type { Replica } from "@quorate/runtime";
import { createOperationServer } from "@quorate/server/internal";
import type { Command } from "commander";
import { logFindings } from "../logging/findings.ts";
import { parsePeerAddress } from "../shell/addresses.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import type { Done } from "../shell/exit-status.ts";
import { witnessHelp } from "../shell/help.ts";
import { checked, integer } from "../shell/options.ts";
import { warnOfVariablesBesideFlags } from "./discover-options.ts";
import {
  addIdentity,
  addLog,
  addTiming,
  peerAddressOf,
  placeOf,
  type PlaceSettings,
  timingOf,
  type TimingSettings,
} from "./node-options.ts";
import { becomeNode, type ProcessOptions } from "./process.ts";
import { replicaOptionsIn, reportOn, stoppedEarly } from "./reporting.ts";
import { runNode } from "./run.ts";
import { addPeerSecurity, type PeerSecuritySettings, peerProtectionOf } from "./security.ts";

interface WitnessSettings
  extends
    PlaceSettings,
    TimingSettings,
    PeerSecuritySettings,
    Pick<ProcessOptions, "logLevel" | "logFormat"> {
  readonly dataDir: string;
  readonly clusterId: string;
  readonly commandBytesMax: number;
}

const mebi = 1024 * 1024;

/** Adds the command that runs a witness. */
export function addWitness(program: Command, done: Done): void {
  const command = program
    .command("witness")
    .description("run a witness: a voter without state, for fixed members of startReplica");
  addIdentity(command, true);
  command
    .option("--join", "wait to be added to an existing group by one of its members")
    .option(
      "--listen <host:port>",
      "where to listen for peers, if not at the address in --cluster",
      checked(parsePeerAddress),
    )
    .option(
      "--advertise <host:port>",
      "where peers reach this node, if not at the address in --cluster",
      checked(parsePeerAddress),
    )
    .option(
      "--command-bytes-max <bytes>",
      "the largest command: at least the option raft.commandBytesMax of the other members",
      integer(1, 1024 * mebi),
      4 * mebi,
    )
    .addHelpText("after", witnessHelp)
    .action(async (settings: WitnessSettings) => {
      warnOfVariablesBesideFlags("a witness", command);
      done(await runWitness(settings));
    });
  addLog(command);
  addTiming(command);
  addPeerSecurity(command);
}

/** Runs a witness until a signal asks it to stop, or it ends by itself. Resolves with the exit status. */
async function runWitness(settings: WitnessSettings): Promise<number> {
  const { dataDir, clusterId, commandBytesMax } = settings;
  const self = becomeNode({ ...settings, exitWithParent: false }, [process.stdout]);
  const { log, stop } = self;
  const protection = peerProtectionOf(settings, peerAddressOf(settings), log);
  const warn = (error: unknown): void => log.warn(messageOf(error));
  warnOfWeakSync(warn);
  const timing = timingOf(settings);
  let replica: Replica<never, unknown>;
  const socket = new DirectoryListener(
    async (given) => createOperationServer(replica, given),
    warn,
  );
  try {
    const options = {
      ...placeOf(settings),
      ...timing,
      ...replicaOptionsIn(self),
      witness: true,
      dataDir,
      clusterId,
      raft: { ...timing.raft, commandBytesMax },
      ...protection,
      // The log has all this, as events and findings.
      onError: () => {},
    };
    replica = await startMember(options, { onEnded: () => socket.close() });
  } catch (error) {
    if (hasCode(error, "aborted")) return stoppedEarly(self);
    throw dataDirError(error, ["wrong_identity"]);
  }
  await socket.listen(dataDir, replicaLabel, warn);
  reportOn(replica, { dataDir }, self);
  log.info({ version, pid: process.pid, dataDir }, `node ${replica.id} runs as a witness`);
  return runNode({ replica, log, stop }).finally(logFindings(() => replica.status(), log));
}
