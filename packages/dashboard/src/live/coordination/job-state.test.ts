import type { JobStatus } from "@quorate/coordinate";
import type { Finding, FindingCode } from "@quorate/runtime";
import { expect, test } from "vitest";
import { dateAndTime, distance, duration } from "../calls/words.ts";
import { jobTroublesIn, stateOf } from "./job-state.ts";

function finding(code: FindingCode, subject?: string): Finding {
  const severity = code === "job_paused" ? "info" : "warning";
  return { code, severity, message: "", remedy: "", ...(subject && { subject }) };
}

test("a verdict names two jobs, each once, and no paused one", () => {
  const some = [
    finding("peer_unreachable"),
    finding("job_stuck", "a"),
    finding("job_failing", "a"),
  ];
  const named = [{ name: "a", text: "is stuck" }];
  expect(jobTroublesIn([...some, finding("job_paused", "b")])).toEqual({ named, hasOthers: false });
  expect(jobTroublesIn([finding("job_failing")])).toEqual({ named: [], hasOthers: true });
  const many = jobTroublesIn(["a", "b", "c"].map((name) => finding("job_failing", name)));
  expect([many.named.length, many.hasOthers]).toEqual([2, true]);
});

test.each([
  [{}, "waiting"],
  [{ last: { outcome: "succeeded" } }, "ok"],
  [{ last: { outcome: "failed" } }, "retrying"],
  [{ nextSlot: undefined }, "ended"],
  [{ running: [{}] }, "running"],
  [{ running: [{}], findings: [finding("job_failing")] }, "failing"],
])("a job with %o is %s", (fields, word) => {
  const job = { findings: [], running: [], nextSlot: 1, ...fields } as unknown as JobStatus;
  expect(stateOf(job).word).toBe(word);
});

test("times are told in the unit that suits them", () => {
  const spans = [0.2, 999.6, 1449, 59_990, 61_000, 3_660_000, 400 * 86_400_000];
  expect(spans.map(duration).join()).toBe("0 ms,1 s,1.4 s,1 min,1 min 1 s,1 h 1 min,400 d");
  expect([400, 3000, -90_000].map((atMs) => distance(atMs, 0)).join()).toBe("now,in 3 s,1 min ago");
  const noon = new Date(2030, 0, 5, 12).getTime();
  expect([0, 1, 365].map((days) => dateAndTime(noon + days * 86_400_000, noon))).toEqual([
    "12:00:00",
    "6 Jan, 12:00:00",
    "5 Jan 2031, 12:00:00",
  ]);
});
