import type { Mutant, Patch } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const simulated = scenarios("backups");
const inMemory = {
  level: "unit",
  tests: [
    "packages/forming/test/backups.test.ts",
    "packages/forming/test/backups-founding.test.ts",
  ],
} as const;

function mutant(
  id: string,
  catchers: typeof simulated,
  change: Patch | Patch[],
  why: string,
): Mutant {
  return {
    id,
    property: "DUR",
    ...catchers,
    patches: [change].flat(),
    why,
  };
}

/** Bugs in saving backups, and in founding a group from them. */
export const backupMutants: readonly Mutant[] = [
  mutant(
    "F34-saves-only-once",
    simulated,
    patch(
      "backup/saver",
      "member.progress().appliedIndex === writer.newestOf(this.origin)?.index",
      "writer.newestOf(this.origin)",
    ),
    "The leader takes any backup of its group for one of the present state.",
  ),
  mutant(
    "F34-last-leaves-unsaved",
    simulated,
    patch("backup/saver", "?.index ?? 0) >= index) return;", "?.index ?? 0) >= 0) return;"),
    "The last instances leave without a backup of what was written since the last one.",
  ),
  mutant(
    "F34-drain-unsaved",
    inMemory,
    patch("backups", " && (await this.#saveLast(member))", ""),
    "What the last instance has written while it drained is not saved.",
  ),
  mutant(
    "F34-oldest-backup-first",
    simulated,
    patch(
      "backup/restorer",
      "backups.length > 0 ? backups : seeds",
      "backups.length > 0 ? backups.toReversed() : seeds",
    ),
    "A founding begins from an older backup than the newest.",
  ),
  mutant(
    "F34-restored-without-bump",
    simulated,
    patch("logs", "restoredIndex: lastIndex + 1", "restoredIndex: 1"),
    "A group that begins from a backup gives out the revisions, fences and slots of the lost one again.",
  ),
  mutant(
    "F34-founds-beside-holder",
    inMemory,
    patch("rules/claim", "if (leftMs > 0) return held(claim, leftMs);", ""),
    "A group is founded while another still renews its claim.",
  ),
  mutant(
    "F34-lost-claim-ignored",
    inMemory,
    patch("backup/claims", "if (!(await create())) throw overtaken();", "await create();"),
    "Both of two foundings at the same moment take place.",
  ),
  mutant(
    "F34-late-claim-counts",
    inMemory,
    patch("backup/claims", "lastNumberIn(files) > number", "false"),
    "A claim wins because the one that had beaten it has been removed since.",
  ),
  mutant(
    "F34-older-state-on-top",
    inMemory,
    patch("backup/writer", "claim.index <= index", "true"),
    "A deposed leader saves its older state as the newest backup.",
  ),
  mutant(
    "F34-replaced-group-saves",
    { level: "unit", tests: ["packages/forming/src/backup/rights.test.ts"] },
    patch("backup/rights", "owner === undefined || owner === origin", "true"),
    "A group that was replaced takes the target back once its successor has ended.",
  ),
  mutant(
    "F35-error-taken-for-no-backup",
    simulated,
    [
      patch("founding", 'if (target.kind === "failing") return waitForTarget(target.error);', ""),
      patch(
        "founding",
        "if (backups === undefined) return begin(",
        "if (beginning === undefined) return begin(",
      ),
    ],
    "An empty group is founded because the target cannot be read.",
  ),
  mutant(
    "F35-damaged-taken-for-no-backup",
    inMemory,
    patch("backup/restorer", "return damages.length === 0", "return true"),
    "An empty group is founded because all backups are damaged.",
  ),
  mutant(
    "F35-vanished-taken-for-no-backup",
    inMemory,
    patch("backup/restorer", "claim?.hasBackups === true", "false"),
    "An empty group is founded because something has removed the backups.",
  ),
  mutant(
    "F35-foreign-backup-restored",
    inMemory,
    patch("backup/rights", "isOneService(own.names, other.names)", "true"),
    "A group begins from the backup of another service.",
  ),
  mutant(
    "F35-torn-backup-counted",
    inMemory,
    patch("backup/writer", "stored?.bytes !== bytes", "stored === undefined"),
    "Backups that have arrived in part take the place of the sound ones.",
  ),
];
