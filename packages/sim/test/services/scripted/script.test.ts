import { expect, test } from "vitest";
import { Violation } from "../../../src/checking/checker.ts";
import {
  calmPlatformPlan,
  drawPlatformPlan,
  type PlatformPlan,
  platformPlanShape,
} from "../platform/plan.ts";
import {
  parseScriptedScenario,
  printScriptedScenario,
  serviceOfScenario,
} from "../../../src/whole/scripted/scenario.ts";
import { type Script, scriptedSimulation } from "./script.ts";

/** A world that loses a lock in a split after a roll, and a write in a split without one. */
const script: Script<PlatformPlan> = {
  service: "forming",
  coverageKinds: [],
  calmPlan: calmPlatformPlan("forming"),
  planShape: platformPlanShape("forming"),
  drawPlan: (seed) => ({
    ...drawPlatformPlan(seed, "forming"),
    takesLocks: seed === 7,
    episodes: ["crash", "roll", "pause", "split"],
  }),
  async run({ takesLocks, episodes }, writer) {
    for (const name of episodes) writer?.(name);
    if (takesLocks && episodes.includes("split")) {
      throw new Violation(episodes.includes("roll") ? "I22" : "I27", "it is lost");
    }
    return { hash: "", eventCount: 0, tickCount: 0, coverage: new Map() };
  },
};
const simulation = scriptedSimulation(script);
const shrunk = `# I22: it is lost
# Found with seed 7.
level whole
service forming
plan takesLocks=true
expect I22

episode "roll"
episode "split"
`;

test("a failure is shrunk to the episodes and values that the same failure needs", async () => {
  expect(await simulation.shrink(7)).toBe(shrunk);
  expect(await simulation.shrink(8)).toBeUndefined();
});

test("a failure ends with its trace, and with the command that repeats it", async () => {
  await expect(simulation.simulate(7)).rejects.toThrow(
    /pause\nsplit\nrepeat it with: .* --service forming --seed 7 /,
  );
});

test("a scenario is played, also with the line ends of Windows", async () => {
  const text = shrunk.replaceAll("\n", "\r\n");
  expect(serviceOfScenario(text)).toBe("forming");
  expect(await simulation.play(text)).toMatchObject({ outcome: "I22", expect: "I22" });
  expect(await simulation.play(text.replace("true", "false # no lock"))).toEqual({
    outcome: "holds",
    expect: "I22",
  });
});

test("every drawn plan can be written down and read again", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const scenario = { plan: drawPlatformPlan(seed, "forming"), expect: "holds" };
    expect(parseScriptedScenario(script, printScriptedScenario(script, scenario, []))).toEqual(
      scenario,
    );
  }
});

test.each([
  ["plan takesLock=true", /5.*no part of a scenario/],
  ["plan takesLocks=1", /5.*takesLocks must be true or false/],
  ["plan takesLocks=yes", /5.*JSON/],
  ['episode "flood"', /5.*must be one of/],
])("the line %s is refused with its number", async (line, problem) => {
  await expect(simulation.play(shrunk.replace("plan takesLocks=true", line))).rejects.toThrow(
    problem,
  );
});
