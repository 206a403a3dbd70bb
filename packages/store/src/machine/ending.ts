import type { LogIndex } from "@quorate/core";
import type { Step } from "../format/command.ts";
import { singleKeyCountMax } from "../model/limits.ts";
import type { State } from "../state/state.ts";
import type { Version } from "../state/version.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { MachineObserver } from "./observer.ts";

/** A step that ends expiring keys. */
type EndingStep = Extract<Step, { kind: "expire-keys" | "drop-windows" }>;

/** How many deletes share a record of the history, which keeps all their versions until it is forgotten. */
const bulkCountMax = 256;

/** Deletes the keys that `step` ends, each at a revision of its own, and reports that to `observer`. */
export function* endKeys(
  state: State,
  step: EndingStep,
  index: LogIndex,
  { slicer, observer }: { readonly slicer: TimeSlicer; readonly observer: MachineObserver },
): Work {
  const isDrop = step.kind === "drop-windows";
  const ended = state.implicit.removeEnding(step.untilMs, step.countMax, isDrop);
  if (isDrop) state.droppedCount += ended.length;
  // A step that ends many keys, or as many as it may, is the sign of a backlog.
  if (ended.length < Math.min(step.countMax, singleKeyCountMax)) {
    for (const version of ended) {
      state.expire(version, index);
      if (slicer.spend(2 + report(state, state.history.end - 1, version, observer))) yield;
    }
    return;
  }
  for (let from = 0; from < ended.length; from += bulkCountMax) {
    const versions = ended.slice(from, from + bulkCountMax);
    let position = state.history.end;
    const { first, last } = state.expireInBulk(versions, index, isDrop ? -Infinity : step.untilMs);
    if (!observer.isInterestedIn(first, last)) {
      observer.onExpired(versions);
      state.revision += versions.length;
      observer.onRevision(state.revision);
      if (slicer.spend(versions.length / 8)) yield;
      continue;
    }
    for (const version of versions) {
      if (slicer.spend(0.25 + report(state, position++, version, observer))) yield;
    }
  }
}

/** Makes a revision of the delete of `version` at `position`. Returns the effort of the observer. */
function report(
  state: State,
  position: number,
  version: Version,
  observer: MachineObserver,
): number {
  const isWanted = observer.isInterestedIn(version.key, version.key);
  if (!isWanted) observer.onExpired([version]);
  const effort = isWanted ? 1 + observer.onChange(state.history.at(position)) : 0;
  observer.onRevision(++state.revision);
  return effort;
}
