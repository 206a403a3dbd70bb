// @module-tag long
import {
  type AppDefect,
  AppFailure,
  type AppRun,
  simulateApp,
  type SimulateAppOptions,
} from "@quorate/sim";
import type { StateMachine } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { BoxOffice, HastyBoxOffice } from "../../../examples/simulate-your-app/box-office.ts";

const seedCount = sized(1, 2, 4);

const boxOffice: SimulateAppOptions<number, number> = {
  stateMachine: () => new BoxOffice(),
  workload(draw) {
    const show = draw.below(2);
    return draw.chance(700)
      ? { kind: "write", command: Uint8Array.of(show), label: `buy ${show}` }
      : { kind: "read", query: show };
  },
  seeds: seedCount,
};

const hasty = { ...boxOffice, stateMachine: () => new HastyBoxOffice() };

/** For tests that ask what is found, and not how far it shrinks. */
const shrinkRunsMax = sized(1, 2, 50);

/** The failure of a simulation that must have one. */
async function failureOf(options: SimulateAppOptions<number, number>): Promise<AppFailure> {
  try {
    await simulateApp(options);
  } catch (error) {
    if (error instanceof AppFailure) return error;
    throw error;
  }
  throw new Error("nothing was found");
}

test("a state machine that is right goes through, and every run is told", async () => {
  const hashes: string[] = [];
  const report = await simulateApp({
    ...boxOffice,
    check: ({ commands, calls }) => {
      expect(calls.length).toBeGreaterThan(0);
      expect(commands.every(({ result }) => result.length === 1)).toBe(true);
    },
    onRun: ({ hash }) => void hashes.push(hash),
  });
  expect(report.runCount).toBe(seedCount);
  expect(report.eventCount).toBeGreaterThan(500 * seedCount);
  expect(report.coverage.get("write-applied")).toBeGreaterThan(sized(0, 10, 30));
  expect(new Set(hashes).size).toBe(seedCount);
});

test.each([Number.NaN, -1, 1.5])(
  "%d seeds are refused, rather than none being run",
  async (seeds) => {
    await expect(simulateApp({ ...boxOffice, seeds })).rejects.toThrow(
      "invalid_options: seeds must",
    );
  },
);

// That it shrinks to a few steps takes long to see, and the long test of the example does.
longTest(
  "what depends on how commands are batched is found, with a scenario that repeats it",
  async () => {
    const failure = await failureOf({ ...hasty, seeds: 100, shrinkRunsMax });
    expect(failure.cause).toSatisfy((cause: AppDefect) => cause.name === "AppDefect");
    const steps = failure.scenario.split("\n").filter((line) => /^(@|frame)/.test(line));
    expect(steps.length).toBeGreaterThan(0);
    expect(failure.scenario).toContain("# buy");

    // The scenario fails again, and holds once the defect is fixed.
    const again = await failureOf({ ...hasty, seeds: [], scenarios: [failure.scenario] });
    expect(again.scenario).toBe(failure.scenario);
    const repaired = await simulateApp({ ...boxOffice, seeds: [], scenarios: [failure.scenario] });
    expect(repaired.runCount).toBe(1);
  },
);

longTest("what differs from the model is found", async () => {
  const model = (): BoxOffice => {
    const office = new BoxOffice();
    office.apply([{ term: 1, index: 1, kind: "command", data: Uint8Array.of(0) }]);
    return office;
  };
  const failure = await failureOf({ ...boxOffice, model, shrinkRunsMax });
  expect(failure.message).toContain("should have been");
});

longTest("what a check throws is a failure", async () => {
  const check = (): never => {
    throw new TypeError("too many seats");
  };
  const failure = await failureOf({ ...boxOffice, check, shrinkRunsMax });
  expect(failure.message).toContain("too many seats");
  expect(failure.seed).toBe(1);
});

longTest("a state machine that throws, and a query that does, are found", async () => {
  const throwing = (what: "apply" | "query"): SimulateAppOptions<number, number> => ({
    ...boxOffice,
    shrinkRunsMax,
    stateMachine: () => {
      const office = new BoxOffice();
      const oops = (): never => {
        throw new RangeError("oops");
      };
      return {
        apply: (entries) => (what === "apply" ? oops() : office.apply(entries)),
        query: (show) => (what === "query" ? oops() : office.query(show)),
      };
    },
  });
  expect((await failureOf(throwing("apply"))).message).toContain("apply throws RangeError: oops");
  expect((await failureOf(throwing("query"))).message).toContain("rejected with RangeError: oops");
});

longTest("a digest that depends on more than the state is found, and blamed", async () => {
  const stateMachine = (): StateMachine<number, number> => {
    const office = new BoxOffice();
    let callCount = 0;
    return {
      apply: (entries) => {
        callCount += 1;
        return office.apply(entries);
      },
      query: (show) => office.query(show),
      digest: () => Uint8Array.of(callCount),
    };
  };
  const failure = await failureOf({ ...boxOffice, stateMachine, seeds: 100, shrinkRunsMax });
  expect(failure.message).toContain("its digest depends on more than the state");
  expect(failure.cause).toSatisfy((cause: AppDefect) => cause.name === "AppDefect");
});

longTest("a state machine may be asynchronous", async () => {
  const asynchronous = {
    ...boxOffice,
    stateMachine: () => {
      const office = new BoxOffice();
      return {
        apply: async (entries: Parameters<BoxOffice["apply"]>[0]) => {
          for (let round = 0; round < 50; round++) await Promise.resolve();
          return office.apply(entries);
        },
        query: async (show: number) => office.query(show),
      };
    },
    seeds: sized(1, 2),
  };
  expect((await simulateApp(asynchronous)).runCount).toBe(asynchronous.seeds);
});

longTest("a state machine that waits for the world outside is told so", async () => {
  const waiting = {
    ...boxOffice,
    shrinkRunsMax: 1,
    // A small world: each run lasts until the group has had all the time that it may take.
    seeds: [36],
    stateMachine: () => ({
      apply: () => new Promise<readonly Uint8Array[]>(() => {}),
      query: () => 0,
    }),
  };
  expect((await failureOf(waiting)).message).toContain("liveness");
});

longTest("a scenario can give the state machine a fault", async () => {
  const scenario = [
    "service state-machines",
    "plan nodes=1",
    "expect holds",
    'episode {"fault":"apply-blocks-per-call","on":"all","ms":30}',
  ].join("\n");
  const { coverage } = await simulateApp({ ...boxOffice, seeds: 0, scenarios: [scenario] });
  expect(coverage.get("apply-blocks-per-call")).toBe(1);
  await expect(
    simulateApp({ ...boxOffice, scenarios: [`${scenario}\nplan onHosts=true`] }),
  ).rejects.toThrow("runs no hosts");
});

longTest("stateMachineFaults adds a run to a seed, and leaves its first run alone", async () => {
  const hashes: string[] = [];
  const options = { ...boxOffice, seeds: [2], onRun: ({ hash }: AppRun) => void hashes.push(hash) };
  await simulateApp(options);
  await simulateApp({ ...options, stateMachineFaults: true });
  expect(hashes.map((hash) => hash === hashes[0])).toEqual([true, true, false]);
});

longTest("what only the backlog after a fault shows is found, with a scenario", async () => {
  const stateMachine = (): StateMachine<number, number> => {
    const office = new BoxOffice();
    return {
      apply: (entries) => office.apply(entries.slice(0, 30)),
      query: (show) => office.query(show),
    };
  };
  const options = { ...boxOffice, stateMachine, stateMachineFaults: true, shrinkRunsMax };
  const { scenario } = await failureOf({ ...options, seeds: [36] });
  expect(scenario).toContain("service state-machines");
  const again = await failureOf({ ...options, seeds: 0, scenarios: [scenario] });
  expect(again.message).toContain("apply gives 30 results");
});

longTest("a state machine that keeps commands against its promise is found", async () => {
  const stateMachine = (): StateMachine<number, number> => {
    let kept: Uint8Array | undefined;
    return {
      keepsCommands: false,
      apply(entries) {
        if (kept?.[0] === 0xdd) throw new Error("the command is gone");
        return entries.map(({ data }) => (kept = data));
      },
      query: () => 0,
    };
  };
  const failure = await failureOf({ ...boxOffice, stateMachine, shrinkRunsMax: 1 });
  expect(failure.message).toContain("the command is gone");
});
