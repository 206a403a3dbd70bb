import type { Finding } from "@quorate/runtime";
import { expect, test } from "vitest";
import { FindingLog } from "./findings.ts";
import { createLog } from "./log.ts";

/** A log of findings that returns the lines written since the last call. */
function newLog(level: "debug" | "info"): { look: (...found: Finding[]) => readonly string[] } {
  let lines: string[] = [];
  const sink = { write: (line: string) => lines.push(line) };
  const findings = new FindingLog(createLog(1, { format: "json", level }, sink));
  return {
    look: (...found) => {
      lines = [];
      findings.look(found);
      return lines.map((line) => {
        const { level: at, message } = JSON.parse(line) as { level: string; message: string };
        return `${at} ${message}`;
      });
    },
  };
}

const slow: Finding = {
  code: "disk_slow",
  severity: "warning",
  message: "It is slow.",
  remedy: "Look.",
};
const gone: Finding = {
  code: "no_majority",
  severity: "error",
  message: "Nobody leads.",
  remedy: "Start node 2.",
  peers: [2],
};
const passing: Finding = {
  code: "transfer_under_way",
  severity: "info",
  message: "On.",
  remedy: "",
};

test("FindingLog tells once that a finding has come, and once that it has gone", () => {
  const { look } = newLog("info");
  expect(look(slow)).toEqual([]);
  expect(look(slow)).toEqual(["warn It is slow."]);
  expect(look(slow, gone)).toEqual([]);
  expect(look({ ...slow, message: "It is slow for 3 s." }, gone)).toEqual(["error Nobody leads."]);
  expect(look({ ...slow, message: "It is slow for 4 s." }, gone)).toEqual([]);
  expect(look(gone)).toEqual([]);
  expect(look(gone)).toEqual(["info resolved: It is slow for 4 s."]);
  for (let count = 0; count < 100; count++) expect(look(gone)).toEqual([]);
  expect([look(), look(), look()]).toEqual([[], ["info resolved: Nobody leads."], []]);
});

test("FindingLog tells again what has become more serious", () => {
  const { look } = newLog("info");
  const soon = { ...slow, code: "certificate_expires", subject: "own 1" } as const;
  const other = { ...soon, subject: "own 2", message: "Another." };
  look(soon, other);
  expect(look(soon, other)).toEqual(["warn It is slow.", "warn Another."]);
  const urgent = { ...soon, severity: "error" } as const;
  expect([look(urgent, other), look(urgent, other)]).toEqual([["error It is slow."], []]);
  expect([look(soon, other), look(urgent, other)]).toEqual([[], []]);
});

test("FindingLog tells findings about different nodes apart", () => {
  const { look } = newLog("info");
  const other = { ...gone, message: "Node 3.", peers: [3] };
  look(gone);
  look(gone, other);
  expect(look(other)).toEqual(["error Node 3."]);
  expect(look(other)).toEqual(["info resolved: Nobody leads."]);
});

test("FindingLog is not flooded by what comes and goes", () => {
  const { look } = newLog("info");
  const lines: string[] = [];
  for (let count = 0; count < 100; count++) {
    // A single check may show only a passing moment.
    lines.push(...look(...(count % 2 === 0 ? [slow] : [])));
  }
  expect(lines).toEqual([]);
  for (let count = 0; count < 120; count++) {
    lines.push(...look(...(count % 4 < 2 ? [slow] : [])));
  }
  expect(lines).toEqual([
    "warn It is slow.",
    "info resolved: It is slow.",
    "warn It is slow.",
    "info resolved: It is slow.",
  ]);
});

test("FindingLog tells information at level debug, and aloud once it becomes more", () => {
  const quiet = newLog("info");
  quiet.look(passing);
  expect(quiet.look(passing)).toEqual([]);
  expect(quiet.look({ ...passing, severity: "warning" })).toEqual(["warn On."]);
  expect([quiet.look(), quiet.look()]).toEqual([[], ["info resolved: On."]]);
  const verbose = newLog("debug");
  verbose.look(passing);
  expect(verbose.look(passing)).toEqual(["debug On."]);
  expect([verbose.look(), verbose.look()]).toEqual([[], ["debug resolved: On."]]);
});

test("FindingLog warns of a slow member, although that finding is only information", () => {
  const { look } = newLog("info");
  const member = { ...slow, code: "member_slow", severity: "info" } as const;
  expect([look(member), look(member), look(member)]).toEqual([[], ["warn It is slow."], []]);
});
