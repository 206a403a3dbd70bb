import { RaftError } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { MemoryReplica } from "../../test/memory-replica.ts";
import { Journal } from "./journal.ts";
import { decodeReport, encodeReport, type MemberReport } from "./report.ts";

const first = { run: "", fromMs: 0, eventCount: 0 };

function reportOf(state: Partial<ReplicaStatus> = {}): MemberReport {
  const clock = new ManualClock();
  const journal = new Journal(clock);
  const replica = Object.assign(new MemoryReplica(), { state });
  journal.note(1, { kind: "failed", error: new Error("long ".repeat(1000)) });
  journal.measureLoad().addSync(2);
  clock.advance(1000);
  return journal.report(first, replica.status(), replica.members.list().members);
}

/** Copies of `value`, in each of which one part is `wrong`. */
function* spoiled(value: unknown, wrong: unknown): Generator {
  yield wrong;
  if (typeof value !== "object" || value === null) return;
  for (const [name, part] of Object.entries(value)) {
    for (const each of spoiled(part, wrong)) {
      yield Object.assign(Array.isArray(value) ? [] : {}, value, { [name]: each });
    }
  }
}

test("decodeReport gives back what a journal reports, with infinite limits and long errors", () => {
  const { limits } = new MemoryReplica().status();
  const report = reportOf({
    limits: { ...limits, uncommittedBytesMax: Infinity },
    memberChange: { kind: "add", forMs: 1, waiting: { kind: "catching-up", ids: [2], reason: "" } },
  });
  expect(decodeReport(encodeReport(report))).toEqual(report);
});

test("decodeReport refuses a wrong type in any field", () => {
  const plain: unknown = JSON.parse(JSON.stringify(reportOf()));
  const all = [...spoiled(plain, [["wrong"]])];
  expect(all.length).toBeGreaterThan(100);
  for (const each of all) {
    expect(() => decodeReport(Buffer.from(JSON.stringify(each)))).toThrow(RaftError);
  }
});

test("decodeReport drops unknown fields however deep, keeps unknown words, and limits the size", () => {
  const text = JSON.stringify(reportOf()).replace('"kind":"failed"', '"kind":"of-tomorrow"');
  const withMore = (depth: number): Uint8Array =>
    Buffer.from(text.replace('"status":{', `$&"more":${"[".repeat(depth)}${"]".repeat(depth)},`));
  const report = decodeReport(withMore(50_000));
  expect(report.status).not.toHaveProperty("more");
  expect(report.events[0]?.kind).toBe("of-tomorrow");
  expect(() => decodeReport(withMore(2 ** 19))).toThrow("more than 1048576");
});
