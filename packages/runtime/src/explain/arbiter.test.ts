import { expect, test } from "vitest";
import type { FormingStatus } from "../api/forming.ts";
import { arbiterInWords, explainArbiter } from "./arbiter.ts";

type Given = Partial<FormingStatus>;

const recovery = {
  ...{ isLocal: false, dataDirLasts: false, lossWaitMs: 30_000, mayFound: true },
  hasBackupTarget: true,
  onLoss: "auto",
} as const;

function statusWith(given: Given): FormingStatus {
  const arbiter = { kind: "none", reason: "it is so" };
  return { onLoss: "stop", recovery, arbiter, ...given } as FormingStatus;
}

test.for<[Given, RegExp]>([
  [{}, /^none, because it is so\. .* waits .* "npx --no-install quorate continue"/],
  [{ onLoss: "continue" }, /^none, .* continues after about 30 s, even if/],
  [{ arbiter: { kind: "folders" } }, /^the locks .* continues by itself/],
  [
    { arbiter: { kind: "target", voters: [1, 3] }, continuesAfterMs: 45_000 },
    /^the backup target\. .* after about 45 s, if any one of nodes 1, 3 is left/,
  ],
])("says what the arbiter is: %j", ([given, words]) => {
  expect(arbiterInWords(statusWith(given))).toMatch(words);
});

test("claims nothing about the arbiter of an earlier version", () => {
  const status = statusWith({ arbiter: undefined, continuesAfterMs: 60_000 });
  expect([arbiterInWords(status), explainArbiter(status)]).toEqual([undefined, []]);
});

test.for<[string, Given, string[]]>([
  ["the settings ask for one", {}, ["no_arbiter"]],
  ["there is one", { arbiter: { kind: "target", voters: [1] } }, []],
  ["there is no target", { recovery: { ...recovery, hasBackupTarget: false } }, []],
  ["the group is to stop", { recovery: { ...recovery, onLoss: "stop" } }, []],
  ["directories last", { recovery: { ...recovery, dataDirLasts: true } }, []],
  ["backups fail", { backup: { ageMs: 1, index: 1, failure: "it is full" } }, []],
])("the findings about an arbiter if %s", ([, given, codes]) => {
  expect(explainArbiter(statusWith(given)).map(({ code }) => code)).toEqual(codes);
});
