// Whether a group that forms itself would go on without its majority. See docs/internals/forming.md.
import type { Finding } from "../api/finding.ts";
import type { FormingStatus } from "../api/forming.ts";
import { named, span } from "./words.ts";

/** The command that continues a group, as messages quote it. */
export const continueCommand = '"npx --no-install quorate continue"';

/**
 * Says what the arbiter of the group is, and what follows from that. The words go after "arbiter:". Undefined
 * for an instance of a version before 0.5.0, which does not report this.
 */
export function arbiterInWords(forming: FormingStatus): string | undefined {
  const { arbiter, onLoss, continuesAfterMs = forming.recovery?.lossWaitMs } = forming;
  const after = continuesAfterMs === undefined ? "" : ` after about ${span(continuesAfterMs)}`;
  const lost = "Without its majority, the group";
  switch (arbiter?.kind) {
    case undefined:
      return undefined;
    case "folders":
      return `the locks in the data directory. ${lost} continues by itself within seconds`;
    case "target": {
      const voters = named(arbiter.voters, forming.instances);
      const who = `${arbiter.voters.length > 1 ? "any one of " : ""}${voters}`;
      const condition = `if ${who} is left or enough new instances start`;
      return `the backup target. ${lost} continues by itself${after}, ${condition}`;
    }
    case "none": {
      const outcome =
        onLoss === "continue"
          ? `continues${after}, even if that majority still runs elsewhere`
          : `waits until the majority is back, or until you run ${continueCommand} in an instance`;
      return `none, because ${arbiter.reason}. ${lost} ${outcome}`;
    }
  }
}

/**
 * Finds a group that has no arbiter although its settings ask for one. A target that fails has a finding of
 * its own.
 */
export function explainArbiter({ arbiter, recovery, backup }: FormingStatus): readonly Finding[] {
  const isWanted =
    recovery?.onLoss === "auto" && recovery.hasBackupTarget && !recovery.dataDirLasts;
  if (!isWanted || arbiter?.kind !== "none" || backup?.failure !== undefined) return [];
  return [
    {
      code: "no_arbiter",
      severity: "info",
      message:
        `The group has no arbiter, because ${arbiter.reason}. If it lost its majority now, it would ` +
        `wait until you run ${continueCommand} in an instance.`,
      remedy:
        "If this lasts, give all instances the same version and settings, and a backup target that " +
        "supports conditional writes.",
      peers: [],
    },
  ];
}
