import type { LogIndex } from "@quorate/core";
import type { Step } from "../format/command.ts";
import type { ByteString } from "../model/bytes.ts";
import { singleKeyCountMax } from "../model/limits.ts";
import type { State } from "../state/state.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { MachineObserver } from "./observer.ts";

/** A step that ends expiring keys. */
type EndingStep = Extract<Step, { kind: "expire-keys" | "drop-windows" }>;

/** Deletes the keys that `step` ends, each at a revision of its own, and reports that to `observer`. */
export function* endKeys(
  state: State,
  step: EndingStep,
  index: LogIndex,
  { slicer, observer }: { readonly slicer: TimeSlicer; readonly observer: MachineObserver },
): Work {
  const isDrop = step.kind === "drop-windows";
  const batches = state.implicit.removeEnding(step.untilMs, step.countMax, isDrop);
  const count = batches.reduce((sum, { items }) => sum + items.length, 0);
  if (isDrop) state.droppedCount += count;
  // A step that ends many keys, or as many as it may, is the sign of a backlog.
  const isBulk = count >= Math.min(step.countMax, singleKeyCountMax);
  for (const batch of batches) {
    const { items, bounds } = batch;
    let position = state.history.end;
    if (isBulk) state.expireInBulk(batch, index, isDrop ? -Infinity : step.untilMs);
    if (isBulk && observer.isInterestedIn?.(bounds.first, bounds.last) === false) {
      state.revision += items.length;
      observer.onRevision(state.revision);
      if (slicer.spend(items.length / 8)) yield;
      continue;
    }
    for (const version of items) {
      if (!isBulk) state.expire(version, index);
      const effort = report(state, position++, version.key, observer);
      if (slicer.spend(effort + (isBulk ? 0.25 : 2))) yield;
    }
  }
}

/** Makes a revision of the delete of `key` at `position`. Returns the effort of the observer. */
function report(
  state: State,
  position: number,
  key: ByteString,
  observer: MachineObserver,
): number {
  const isWanted = observer.isInterestedIn?.(key, key) !== false;
  const effort = isWanted ? 1 + observer.onChange(state.history.at(position)) : 0;
  observer.onRevision(++state.revision);
  return effort;
}
