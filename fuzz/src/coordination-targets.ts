import { Connection, oversightOn } from "@quorate/coordinate";
import { storePlatform } from "@quorate/node";
import type { KeyRange, RawStore } from "@quorate/store";
import { type Target, textTarget } from "./target.ts";

const lease = "00000000000000a1";
const claim = {
  slot: 2000,
  attempt: 1,
  process: "a:1",
  lease,
  startedAt: 2001,
  outcome: "running",
};
const schedule = { cron: "* * * * * *", timezone: "UTC" };
const state = {
  ...schedule,
  nextSlot: 3000,
  spent: [[1000, 2000]],
  open: [claim],
  last: { ...claim, slot: 1000, outcome: "failed", error: "no", durationMs: 5 },
  history: [[500, 1, "a:1", 2, "lost", { durationMs: 1, error: "no", isManual: true }]],
  missedSlot: 100,
  requested: [2500],
};
const heartbeat = { ...schedule, process: "a:1", time: 2000, timeoutMs: 9 };
const note = { holders: 2, priority: 1, by: "a:1", since: 5 };

/** Keys below `_quorate/`, each followed by its value. */
const samples = [
  ["jobs/r%C3%A9/", state, `jobs/r%C3%A9/${lease}`, heartbeat],
  ["jobs/a/", { ...state, paused: { at: 9, spent: [[1, 2]] } }],
  [`locks/a%2F/00000000a-${lease}-1`, note, "leaders/a/1", note],
  ["members/a/1", { port: 1 }, "processes/a/1", note],
].map((parts) =>
  parts.map((part) => (typeof part === "string" ? part : JSON.stringify(part))).join("\n"),
);

/** Lists all that there is in a store with these keys, which must never fail. */
async function listCoordination(text: string): Promise<unknown> {
  const lines = text.split("\n");
  const entries = lines
    .flatMap((key, at) =>
      at % 2 === 0 ? { key: `_quorate/${key}`, value: lines[at + 1] ?? "" } : [],
    )
    .map((entry) => ({ ...entry, createRevision: 2, modRevision: 2, version: 1, lease, index: 2 }));
  const range = async (asked: KeyRange) => {
    const found = entries.filter(({ key }) => key >= asked.key && key < (asked.end ?? ""));
    return { entries: found, more: false, count: found.length, revision: 2 };
  };
  const raw: Partial<RawStore> = {
    range,
    async *scan(asked) {
      yield await range(asked);
    },
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- lists only read
  const store = oversightOn(new Connection(raw as RawStore, storePlatform()));
  return Promise.all([store.jobs(), store.locks(), store.leaders(), store.presence()]);
}

/** What reads the keys of jobs, locks and presence, which anybody may have written. */
export const coordinationTargets: readonly Target[] = [
  textTarget(listCoordination, samples, { codes: [], share: 0.2 }),
];
