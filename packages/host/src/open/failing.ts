import { presented, RaftError } from "@quorate/core";
import { explain, type Replica, sectionOfFinding } from "@quorate/runtime";
import type { HostWarnings } from "../copies/warnings.ts";
import { aboutHosts } from "../observe/words.ts";

/** Warns of the background work that keeps failing in a copy of the group `name`, or else in the catalog. */
export function noteFailingTasks(
  replica: Pick<Replica<never, unknown>, "background" | "status">,
  name: string | undefined,
  warnings: HostWarnings,
): void {
  if (replica.background?.failing() === undefined) return;
  for (const { code, subject = "", message, remedy } of explain(replica.status())) {
    // A move has its warning once it is overdue.
    if ((code !== "snapshot_failing" && code !== "task_failing") || subject === "move-copy") {
      continue;
    }
    warnings.note(`${code} ${subject} ${name === undefined}`, name, (groups) => {
      const text = `${name === undefined ? "" : `In ${groups}: `}${aboutHosts(`${message} ${remedy}`)}`;
      const error = new RaftError(
        code === "task_failing" ? "unavailable" : "snapshot_failed",
        text,
      );
      return presented(error, { section: sectionOfFinding(code) });
    });
  }
}
