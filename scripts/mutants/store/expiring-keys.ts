import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const clock = "packages/store/src/leases/group-clock.ts";
const expiry = "packages/store/src/leases/key-expiry.ts";
const implicit = "packages/store/src/state/implicit-leases.ts";
const state = "packages/store/src/state/state.ts";
const writes = "packages/store/src/member/writes.ts";
const early = { property: "LIN" } as const;
const late = { property: "LIVE" } as const;
const dropping = { property: "DUR" } as const;

/** Bugs in implicit leases, in the group's clock by which they end, and in the budget of windows. */
export const expiringKeyMutants: readonly Mutant[] = [
  {
    id: "K48-clock-ahead-after-election",
    ...early,
    ...simulated,
    patches: [{ file: clock, find: "ageMs - 1 - clocks", replace: "ageMs + 20 - clocks" }],
    why: "Each new leader puts the group's clock forward by 20 ms.",
  },
  {
    id: "K48-dated-too-early",
    ...early,
    ...simulated,
    patches: [
      { file: expiry, find: "groupClock.timeAt(at)", replace: "groupClock.timeAt(at - 20)" },
    ],
    why: "A key counts from 20 ms before the leader has applied it, which may be before its call.",
  },
  {
    id: "K48-reading-outlasts-its-command",
    ...early,
    ...simulated,
    patches: [{ file: applier, find: "this.#timeMs = Infinity;", replace: "" }],
    why: "A key counts from the reading of an earlier entry.",
  },
  {
    id: "K49-election-extends-keys",
    ...late,
    ...simulated,
    patches: [{ file: clock, find: "clocks.latestFor(reading)", replace: "group.clock.now()" }],
    why: "A new leader continues from the last reading as if no time had passed since.",
  },
  {
    id: "K50-own-key-dropped",
    ...dropping,
    ...simulated,
    patches: [
      { file: implicit, find: "onlyWindows && !isWindowAt(chunk, slot)", replace: "false" },
    ],
    why: "Any expiring key is dropped to make room for windows.",
  },
  {
    id: "K50-every-counter-is-a-window",
    ...dropping,
    ...simulated,
    patches: [{ file: applier, find: "put(put, max !== Infinity)", replace: "put(put, true)" }],
    why: "A counter without a maximum may be dropped.",
  },
  {
    id: "K50-dropped-within-the-budget",
    ...dropping,
    ...simulated,
    patches: [{ file: expiry, find: "bytesMax = windowBytesMax();", replace: "bytesMax = 0;" }],
    why: "Windows are dropped although there is room for them.",
  },
  {
    id: "K51-expired-key-keeps-its-memory",
    property: "CRASH",
    ...simulated,
    patches: [
      {
        file: state,
        find: "#keyTotals.count(before, -1)",
        replace: "#keyTotals.hashes.count(before, -1)",
      },
    ],
    why: "The memory of a key still counts after it has expired, until the store seems full.",
  },
  {
    id: "K51-window-keys-not-counted",
    property: "CRASH",
    ...simulated,
    patches: [{ file: implicit, find: "+= item.key.length - key.length", replace: "+= 0" }],
    why: "The keys of windows are subtracted from their memory but never added, so the budget fails.",
  },
  {
    id: "K26-time-to-live-before-the-switch",
    property: "CRASH",
    ...simulated,
    patches: [
      { file: writes, find: "if (!this.#views.uses(format)) await", replace: "if (false) await" },
    ],
    why: "A write of format 4 enters the log of a group at format 3, where older members stop at it.",
  },
];
