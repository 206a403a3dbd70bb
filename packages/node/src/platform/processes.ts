import { createHash, randomBytes } from "node:crypto";
import { stat } from "node:fs/promises";
import type { Processes } from "@quorate/coordinate";
import type { Replica } from "@quorate/runtime";
import { localProcesses } from "../system/local-processes.ts";

/** What any process knows: the fate of those on its machine. A name is `PROCESS` or `PROCESS:MEMBER:RUN`. */
export const nodeProcesses: Processes = {
  get self() {
    return localProcesses().self;
  },
  isGone: (name) => stateOf(name) === "gone",
  isVisible: (name) => stateOf(name) !== "unknown",
};

/**
 * What the member with `replica` knows besides: while it has locked `dataDir`, every other run on that
 * directory is over, on whichever machine it was. Each run must abort its signals before it unlocks.
 */
export async function memberProcesses(
  replica: Pick<Replica<never, unknown>, "id" | "status">,
  dataDir: string,
): Promise<Processes> {
  const directory = await stat(dataDir, { bigint: true }).catch(() => {});
  if (directory === undefined) return nodeProcesses;
  // A copy of the directory has a lock of its own, and must not pass for the same member.
  const identity = [replica.status().clusterId, replica.id, directory.ino, directory.birthtimeNs];
  const member = createHash("sha256").update(identity.join(" ")).digest("hex").slice(0, 16);
  const run = randomBytes(6).toString("hex");
  const isEarlierRun = (name: string): boolean => {
    const [, itsMember, itsRun] = name.split(":");
    if (itsMember !== member || itsRun === run) return false;
    const { state } = replica.status();
    return state === "running" || state === "full";
  };
  return {
    get self() {
      return `${nodeProcesses.self}:${member}:${run}`;
    },
    isGone: (name) => isEarlierRun(name) || stateOf(name) === "gone",
    isVisible: (name) => stateOf(name) !== "unknown",
    knowsEarlierRuns: true,
  };
}

function stateOf(name: string): "running" | "gone" | "unknown" {
  return localProcesses().stateOf(name.split(":", 1)[0] ?? "");
}
