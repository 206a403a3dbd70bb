import { describe, expect, test } from "vitest";
import { sized } from "../../../../../scripts/suite/effort.ts";
import { printScriptedScenario } from "../../../src/whole/scripted/scenario.ts";
import {
  type MachineEpisode,
  machinesFormat,
  type MachinesPlan,
} from "../../../src/whole/state-machines/plan.ts";
import { runMachines, stateMachinesSimulation } from "./simulate.ts";

const situations: readonly (readonly [string, MachineEpisode, Partial<MachinesPlan>?])[] = [
  ["a leader whose apply hangs is replaced", { fault: "apply-hangs", on: "leader" }],
  ["a leader whose query hangs is replaced", { fault: "query-hangs", on: "leader" }],
  ["a leader whose digest hangs is replaced", { fault: "digest-hangs", on: "leader" }],
  [
    "a leader whose pin hangs is replaced",
    { fault: "pin-hangs", on: "leader" },
    { isDurable: true },
  ],
  ["a leader whose apply throws is replaced", { fault: "apply-throws", on: "leader" }],
  [
    "a leader whose apply outlasts every call is replaced",
    { fault: "apply-awaits-per-call", on: "leader", ms: 8000 },
  ],
  [
    "a voter that hangs does not keep a leadership that it is given",
    { fault: "apply-hangs", on: "follower", disturbance: "transfer" },
  ],
  [
    "a command that hangs everywhere does not rotate leadership",
    { fault: "apply-hangs", on: "all" },
  ],
  [
    "state machines that block alike keep their leader",
    { fault: "apply-blocks-per-command", on: "all", ms: 15, writers: 150 },
  ],
  [
    "a cost for each call is not multiplied",
    { fault: "apply-blocks-per-call", on: "all", ms: 80, writers: 150 },
  ],
  [
    "an overloaded group holds callers back",
    { fault: "apply-awaits-per-command", on: "all", ms: 60, writers: 150 },
  ],
  [
    "a joiner votes only after a long restore",
    { fault: "restore-awaits", on: "joiner", ms: 90_000 },
  ],
  ["a joiner whose restore hangs gets no vote", { fault: "restore-hangs", on: "joiner" }],
  [
    "a joiner whose restore fails gets no vote",
    { fault: "restore-throws", on: "joiner", ms: 3000 },
  ],
  ["a save that keeps failing is reported", { fault: "save-throws", on: "all" }],
];

describe.for(["replicas", "hosts"])("on %s", (where) => {
  test.for(situations)("%s", async ([, episode, given]) => {
    const plan = { ...machinesFormat().calmPlan, ...given, onHosts: where === "hosts" };
    const { coverage } = await runMachines({ ...plan, episodes: [episode] });
    expect(coverage.get(episode.fault)).toBeGreaterThan(0);
  });
});

test("a leader that hangs does not come back by its priority", async () => {
  const episodes = [{ fault: "apply-hangs", on: "leader", isLeaderPreferred: true }] as const;
  const lines: string[] = [];
  await runMachines({ ...machinesFormat().calmPlan, episodes }, (line) => lines.push(line));
  const [untilRecovery = ""] = lines.join("\n").split("the fault ends");
  const terms = new Set(untilRecovery.match(/(?<=append-entries of term )\d+/g));
  expect([...terms]).toEqual(["1", "2"]);
});

test("a group of one serves beside a joiner that cannot restore, as a scenario", async () => {
  const format = machinesFormat();
  const plan: MachinesPlan = {
    ...format.calmPlan,
    nodes: 1,
    episodes: [{ fault: "restore-hangs", on: "joiner" }],
  };
  const text = printScriptedScenario(format, { plan, expect: "holds" }, []);
  expect(await stateMachinesSimulation().play(text)).toEqual({ outcome: "holds", expect: "holds" });
});

test.for(Array.from({ length: sized(3, 3, 100) }, (_, place) => place + 1))(
  "seed %d holds, and gives the same run each time",
  async (seed) => {
    const { hash } = await stateMachinesSimulation().simulate(seed);
    expect((await stateMachinesSimulation().simulate(seed)).hash).toBe(hash);
  },
);

test("a leader stays whose slow call ends a few entries before that of a follower", async () => {
  await expect(stateMachinesSimulation().simulate(480_081_206_763)).resolves.toHaveProperty("hash");
});

test("state machines whose calls all take 8 s keep their leader for minutes", async () => {
  const episode = {
    fault: "apply-awaits-per-call",
    on: "all",
    ms: 8000,
    watchMs: 180_000,
  } as const;
  const { coverage } = await runMachines({ ...machinesFormat().calmPlan, episodes: [episode] });
  expect(coverage.get(episode.fault)).toBeGreaterThan(0);
});
