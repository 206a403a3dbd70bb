import { expect, test } from "vitest";
import type { JobState, PastAttempt } from "./records.ts";
import { successOf } from "./success.ts";

const slotAfter = (time: number): number => (Math.floor(time / 1000) + 1) * 1000;
const idle: JobState = { cron: "", timezone: "", nextSlot: 9000, spent: [], open: [] };
const success: PastAttempt = [2000, 1, "a", 5, "succeeded", { durationMs: 100 }];
const failure: PastAttempt = [5000, 1, "a", 5, "failed"];
const manual: PastAttempt = [2500, 1, "a", 5, "failed", { isManual: true }];

test.for<[string, Partial<JobState>, number | undefined, number | undefined]>([
  ["only failures", { history: [failure] }, undefined, undefined],
  ["slots that a pause has left out", { history: [success] }, 2105, 9100],
  ["a failure since", { history: [failure, success] }, 2105, 5100],
  ["a failed manual run since", { history: [manual, success] }, 2105, 9100],
  ["a missed slot since", { history: [success], missedSlot: 4000 }, 2105, 4100],
  ["a missed slot before", { history: [success], missedSlot: 1000 }, 2105, 9100],
  ["a success that has left the history", { history: [failure], succeededAt: 1200 }, 1200, 2000],
  ["a success under an older version", { history: [success], succeededAt: 1200 }, 2105, 9100],
  ["a time that is no number", { succeededAt: "soon" as never }, undefined, undefined],
])("the record of a job with %s", ([, fields, at, dueAt]) => {
  expect(successOf({ ...idle, ...fields }, slotAfter)).toEqual(at && { at, dueAt });
});
