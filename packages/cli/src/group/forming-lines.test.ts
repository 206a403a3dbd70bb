import { stripVTControlCharacters } from "node:util";
import { confStateOf } from "@quorate/core";
import type { FormingStatus, InstanceView } from "@quorate/runtime";
import { expect, test } from "vitest";
import { formingLines, waitLines } from "./forming-lines.ts";

const well = { host: "", health: "healthy", isLeaving: false } as const;
const instances: InstanceView[] = [
  { ...well, id: 1, name: "vm:789", zone: "a", isLeaving: true },
  { ...well, id: 2, zone: "b", host: "h\u001B[2J" },
  { ...well, id: 3, zone: "c", health: "silent" },
  { ...well, id: 4, zone: "", health: "behind" },
];
const forming = { phase: "joined", onLoss: "stop", instances } as unknown as FormingStatus;
const confState = { ...confStateOf([1, 2, 3]), learners: [4] };
const learner = {
  id: 4,
  role: "follower",
  term: 2,
  leader: 2,
  appliedIndex: 9,
  confState,
  forming,
} as const;

test("one learner is enough to show all instances", () => {
  const [table = ""] = formingLines([learner]);
  const rows = stripVTControlCharacters(table).split("\n").slice(3, -1);
  expect(rows.map((row) => row.split(/ *│ */).slice(1, -1))).toEqual([
    ["vm:789", "1", "voter, leaving", "healthy", "a", "-"],
    ["-", "2", "leader", "healthy", "b", "$'h\\x1b[2J'"],
    ["-", "3", "voter", "silent", "c", "-"],
    ["-", "4", "learner", "catching up", "-", "-"],
  ]);
});

test("nothing is shown of fixed members, or from what a leader said long ago", () => {
  expect(formingLines([{ ...learner, forming: undefined }])).toEqual([]);
  expect(formingLines([{ ...learner, forming: { ...forming, phase: "stranded" } }])).toEqual([]);
});

test("an instance without a group is told from one that is gone", () => {
  const away = { kind: "unreachable", reason: "no" } as const;
  const reports = [
    { ...away, endpoint: "http://a" },
    { ...away, endpoint: "http://b", waitsFor: "others" },
  ];
  expect(waitLines(reports)).toEqual(["http://b waits: others"]);
});

test.each([
  [{ ageMs: undefined, index: undefined, failure: undefined }, "none yet"],
  [{ ageMs: 42_000, index: 8, failure: undefined }, "42 s old"],
  [{ ageMs: 600_000, index: 9, failure: undefined }, "10 min old, and nothing has changed since"],
  [{ ageMs: 600_000, index: 8, failure: "it is full" }, "10 min old, and new ones keep failing"],
])("says how old the last backup is: %j", (backup, words) => {
  const lines = formingLines([{ ...learner, forming: { ...forming, backup } }]);
  expect(lines.at(-1)).toBe(`last backup: ${words}`);
});

test.each([
  [{}, true],
  [{ isLocal: true }, false],
  [{ dataDirLasts: true }, false],
  [{ hasBackupTarget: true }, false],
])("points out a lack of backups only where it can cost the data: %j", (setting, isSaid) => {
  const usual = { isLocal: false, dataDirLasts: false, hasBackupTarget: false };
  const recovery = { ...usual, lossWaitMs: 60_000, mayFound: true, ...setting };
  const lines = formingLines([{ ...learner, forming: { ...forming, recovery } }]);
  expect(lines.at(-1)?.startsWith("no backups: ")).toBe(isSaid);
});

test("says what the arbiter is, also without a leader, or with one that does not report it", () => {
  const leader = { ...learner, id: 2, role: "leader" } as const;
  const arbiter = { kind: "none", reason: "it has no backup target" } as const;
  expect(formingLines([leader]).join()).not.toContain("arbiter");
  const leaderless = { ...forming, arbiter, phase: "stranded" } as const;
  expect(formingLines([{ ...learner, forming: leaderless }]).join()).toMatch(/^arbiter: none/);
  expect(formingLines([leader, { ...learner, forming: { ...forming, arbiter } }]).at(-1)).toMatch(
    /^arbiter: none, because it has no backup target\. .*"npx --no-install quorate continue"/,
  );
});
