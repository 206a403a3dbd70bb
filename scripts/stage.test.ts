import { expect, test } from "vitest";
import { chosenStages, runStages, type Stage, summary, verdictOf, verdictOn } from "./stage.ts";

const stage = (name: string, run: Stage["run"]): Stage => ({ name, run });
const good = stage("good", async () => ({ ok: true, details: "" }));
const bad = stage("bad", async () => ({ ok: false, details: "what is wrong" }));
const broken = stage("broken", async () => {
  throw new Error("no such tool", { cause: new Error("no such file") });
});

test("runStages runs all, counts, and shows the details of failures", async () => {
  const lines: string[] = [];
  const tally = await runStages([bad, broken, good], (line) => lines.push(line));
  expect(tally).toEqual({ passed: 1, failures: ["bad", "broken"] });
  expect(summary(tally)).toBe("1 passed, 2 failed");
  const printed = lines.join("\n");
  expect(printed).toMatch(/^FAIL bad .* s$/m);
  expect(printed).toMatch(/^ok {3}good .* s$/m);
  expect(printed).toContain("what is wrong");
  expect(printed).toMatch(/no such tool[^]*no such file/);
});

test("runStages prints one line for a stage that passes, and counts its tests instead of it", async () => {
  const tests = { passed: 12, failures: [] };
  const suite = stage("suite", async () => ({ ok: true, details: "", tests }));
  const lines: string[] = [];
  const tally = await runStages([suite, good], (line) => lines.push(line));
  expect(tally).toEqual({ passed: 13, failures: [] });
  expect(lines).toEqual([
    expect.stringMatching(/^ok {3}suite .* s {2}12 tests$/),
    expect.any(String),
  ]);
});

test("runStages shows a warning, which fails nothing", async () => {
  const warning = stage("warning", async () => ({ ok: true, details: "look at this" }));
  const lines: string[] = [];
  expect(await runStages([warning], (line) => lines.push(line))).toEqual({
    passed: 1,
    failures: [],
  });
  expect(lines[1]).toContain("look at this");
});

test("chosenStages takes all, or the named ones, and refuses others", () => {
  expect(chosenStages([good, bad], [])).toEqual([good, bad]);
  expect(chosenStages([good, bad], ["--only", "bad"])).toEqual([bad]);
  expect(() => chosenStages([good, bad], ["--only", "worse"])).toThrow("good, bad");
  expect(() => chosenStages([good, bad], ["--only"])).toThrow(RangeError);
  expect(() => chosenStages([good, bad], ["bad"])).toThrow(RangeError);
});

test("verdictOn finds fault with any finding, verdictOf with any child that ended badly", () => {
  expect(verdictOn([]).ok).toBe(true);
  expect(verdictOn(["a", "b"])).toEqual({ ok: false, details: "a\nb" });
  const fine = { ok: true, how: "exited with status 0", output: "chatter" };
  const ill = { ok: false, how: "was killed by SIGKILL", output: "oops\n" };
  expect(verdictOf([fine])).toEqual({ ok: true, details: "" });
  expect(verdictOf([fine, ill])).toEqual({
    ok: false,
    details: "oops\n(the tool was killed by SIGKILL)",
  });
});
