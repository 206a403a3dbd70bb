import type { LogIndex, Status, Term } from "@quorate/core";
import { matchIn } from "../scene/facts.ts";
import type { Scene, TermRun } from "../scene/scene.ts";

/** The indexes that all bars show; both are included. */
export interface LogWindow {
  readonly first: LogIndex;
  readonly last: LogIndex;
  /** Whether there is space to draw each entry by itself. */
  readonly hasCells: boolean;
}

/** Successive entries that look alike. */
export interface EntryRun {
  readonly first: LogIndex;
  readonly last: LogIndex;
  /** Undefined if it is not known. */
  readonly term: Term | undefined;
  readonly state: "snapshot" | "committed" | "durable" | "writing";
}

const cellCountMin = 12;
const cellCountMax = 24;

/** The end of the longest log, and as far back as it takes to show where each node has got to. */
export function windowOf(scene: Scene): LogWindow {
  const ends = scene.nodes.flatMap((node) => {
    const { status } = node;
    if (status !== undefined) return [status.appliedIndex, status.last.index];
    return matchIn(scene, node) ?? [];
  });
  const last = Math.max(cellCountMin, ...ends);
  const least = Math.min(last, ...ends);
  const count = last - least < cellCountMax ? cellCountMax : Math.ceil(1.25 * (last - least));
  const first = Math.max(1, last - count + 1);
  return { first, last, hasCells: last - first < cellCountMax };
}

/** What a window shows of a log. */
export function stretchesOf(
  status: Status,
  terms: readonly TermRun[],
  window: LogWindow,
): EntryRun[] {
  const ends = [
    ["snapshot", status.firstIndex - 1],
    ["committed", status.commitIndex],
    ["durable", status.persistedIndex],
    ["writing", status.last.index],
  ] as const;
  const stretches: EntryRun[] = [];
  let { first } = window;
  for (const [state, end] of ends) {
    while (first <= Math.min(end, window.last)) {
      const index = first;
      const run = state === "snapshot" ? undefined : terms.find((each) => each.last >= index);
      const isKnown = run !== undefined && run.first <= first;
      const termEnd = isKnown ? run.last : (run?.first ?? Infinity) - 1;
      const last = window.hasCells && state !== "snapshot" ? first : Math.min(end, termEnd);
      stretches.push({ first, last, term: isKnown ? run.term : undefined, state });
      first = last + 1;
    }
  }
  return stretches;
}
