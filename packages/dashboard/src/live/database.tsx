import { type GroupUpdate, presentStatuses } from "@quorate/runtime";
import type { VNode } from "preact";
import { counted, size } from "./calls/words.ts";

/** The size and the schema of a group's database, if its state is one. */
export function Database({ update }: { readonly update: GroupUpdate }): VNode | null {
  const all = presentStatuses(update).flatMap(({ database }) => database ?? []);
  if (all.length === 0) return null;
  const most = (field: keyof (typeof all)[number]): number =>
    Math.max(...all.map((one) => one[field]));
  const [done, known] = [most("doneStepCount"), most("stepCount")];
  return (
    <section class="card half" aria-label="Database">
      <h2>Database</h2>
      <p class="claim">{size(most("diskBytes"))} on disk</p>
      <p class="muted">
        That is the largest copy, with its <code>-wal</code> file. Of the schema, {done} of{" "}
        {counted(known, "step")} {done === 1 ? "has" : "have"} run.
      </p>
    </section>
  );
}
