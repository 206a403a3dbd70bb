import { byteStringOf, type KeyValue, prefixRange } from "@quorate/store";
import { expect, test } from "vitest";
import { format, samplesOf, testReleasedBytes } from "../../../scripts/suite/released-bytes.ts";
import { storeOn } from "../src/facade/view.ts";
import {
  type Heartbeat,
  jobKey,
  JobRecords,
  type JobState,
  type SlotClaim,
} from "../src/jobs/records.ts";
import { jsonOf } from "../src/locks/json.ts";
import { noteOf } from "../src/locks/places.ts";
import { processOf } from "../src/locks/reaper.ts";
import { Holders } from "./holders.ts";

function entryOf(key: string, value: Uint8Array | string): KeyValue {
  return { key, value, createRevision: 1, modRevision: 1, version: 1, lease: "", index: 1 };
}

function recordsWith(lease: string, value: Uint8Array): JobRecords {
  const records = new JobRecords();
  records.put(entryOf(jobKey("report") + lease, value), 0);
  return records;
}

const schedule = { cron: "0 * * * *", timezone: "UTC" };
const running: SlotClaim = {
  slot: 1,
  attempt: 2,
  process: "web:7",
  startedAt: 3,
  outcome: "running",
  lease: "a1",
};
const ended: readonly SlotClaim[] = [
  { ...running, outcome: "succeeded", durationMs: 4, result: [5], isManual: true },
  { ...running, outcome: "failed", error: "no paper" },
  { ...running, outcome: "lost" },
];
const state: JobState = {
  ...schedule,
  nextSlot: 6,
  spent: [[7, 8]],
  open: [running],
  last: ended[0],
  history: [
    [9, 1, "web:7", 10, "lost"],
    [11, 2, "web:7", 12, "failed", { durationMs: 13, error: "no ink", isManual: true }],
  ],
  missedSlot: 14,
  requested: [15],
  paused: { at: 16, spent: [[17, 18]] },
};

testReleasedBytes(import.meta.url, {
  JobState: format<JobState>({
    decode: (bytes) => recordsWith("", bytes).state,
    encode: jsonOf,
    values: [
      state,
      { ...schedule, nextSlot: 6, spent: [], open: [], succeededAt: 19 },
      { ...schedule, nextSlot: 6, spent: [], open: [], runIds: [["a", 20]] },
    ],
  }),
  Heartbeat: format<Heartbeat>({
    decode(bytes) {
      const seen = recordsWith("a1", bytes).heartbeats.get("a1");
      if (seen === undefined) return undefined;
      const {
        lease: _lease,
        createRevision: _created,
        modRevision: _modified,
        seenAt: _seen,
        ...sent
      } = seen;
      return sent;
    },
    encode: jsonOf,
    values: [
      { ...schedule, process: "web:7", time: 1 },
      {
        ...schedule,
        process: "web:7",
        time: 1,
        asks: 2,
        callMs: 3,
        timeoutMs: 4,
        skips: true,
        self: "7-0-ab",
        isLeaving: true,
        ended,
      },
    ],
  }),
});

/** The values that a semaphore, a leadership and a presence write. No type ties their keys to the readers. */
async function writtenNotes(): Promise<string[]> {
  const holders = await Holders.ready();
  const { members } = holders;
  const jobs = { process: "web:7", slotsOf: () => () => undefined, print() {} };
  const store = holders.start("here", false, (platform, raw) =>
    storeOn({ ...platform, jobs }, raw),
  );
  await members.done(store.lock("printer", { holders: 2 }));
  void store.lead("mailer", holders.work("a"), { priority: 3 });
  await members.until(() => holders.order === "a");
  await members.done(store.join("web", null));
  const { entries } = await members.done(store.raw.range(prefixRange("_quorate/")));
  await members.done(store.close());
  return entries.map(({ value }) => byteStringOf(value)).filter((text) => text.startsWith("{"));
}

function timeless(note: string): string {
  return note.replace(/(?<="since":)\d+/, "0");
}

test("locks, leaders and presences write the notes that releases wrote", async () => {
  expect((await writtenNotes()).map(timeless)).toEqual(
    samplesOf(import.meta.url, "Note").map(timeless),
  );
});

test("the notes that releases wrote are read", () => {
  for (const sample of samplesOf(import.meta.url, "Note")) {
    const entry = entryOf("key", sample);
    expect({ process: processOf(entry), ...noteOf(entry) }).toEqual(JSON.parse(sample));
  }
});
