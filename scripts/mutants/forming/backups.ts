import type { Mutant, Patch } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

function mutant(id: string, change: Patch | Patch[], why: string): Mutant {
  return {
    id,
    property: "DUR",
    ...scenarios("backups"),
    patches: [change].flat(),
    why,
  };
}

/** Bugs in saving backups, and in founding a group from them. */
export const backupMutants: readonly Mutant[] = [
  mutant(
    "F34-saves-only-once",
    patch(
      "backup/saver",
      "member.progress().appliedIndex === writer.newestOf(this.origin)?.index",
      "writer.newestOf(this.origin)",
    ),
    "The leader takes any backup of its group for one of the present state.",
  ),
  mutant(
    "F34-last-leaves-unsaved",
    patch("backup/saver", "?.index ?? 0) >= index) return;", "?.index ?? 0) >= 0) return;"),
    "The last instances leave without a backup of what was written since the last one.",
  ),
  mutant(
    "F34-oldest-backup-first",
    patch(
      "backup/restorer",
      "backups.length > 0 ? backups : seeds",
      "backups.length > 0 ? backups.toReversed() : seeds",
    ),
    "A founding begins from an older backup than the newest.",
  ),
  mutant(
    "F34-restored-without-bump",
    patch("logs", "restoredIndex: lastIndex + 1", "restoredIndex: 1"),
    "A group that begins from a backup gives out the revisions, fences and slots of the lost one again.",
  ),
  mutant(
    "F35-error-taken-for-no-backup",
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
];
