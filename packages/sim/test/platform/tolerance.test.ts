// @module-tag long
import { assert, at, RaftError } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { PlatformPlan } from "../services/platform/plan.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";
import { ToleranceChecker } from "../../src/whole/store/checkers/tolerance.ts";
import { outcomeOf } from "../../src/whole/store/clients/client.ts";
import { followersOf, formed } from "../platforms.ts";

type Processes = readonly AppProcess[];

/** A window may allow 90 calls, and each of three processes has a share of 10. */
const options = { limit: 60, windowMs: 30_000, tolerance: 0.5 };

/** How long a calm group may take to count an allowed call, in milliseconds. */
const countingMsMax = 5100;

/** One visitor of a service, whose calls are checked. */
class Visitor {
  readonly checker: ToleranceChecker;
  readonly #platform: Platform;

  constructor(platform: Platform) {
    const { reference } = platform.leader.group;
    this.checker = new ToleranceChecker(reference, { key: "visitor", ...options });
    this.#platform = platform;
  }

  /** Resolves with whether `process` allows a call. */
  async call(process: AppProcess, cost = 1): Promise<boolean> {
    const answered = this.checker.called(cost);
    const call = storeOf(process).rateLimit("visitor", { cost, timeoutMs: 200, ...options });
    // This event lets an answer from the process itself arrive before any simulated time passes.
    this.#platform.later(0, () => {});
    const told = await this.#platform.done(outcomeOf(call));
    answered(told);
    return !(told instanceof RaftError) && told.allowed;
  }

  /** Makes one call at each of `processes`, so that they know the count. */
  async greet(processes: Processes): Promise<void> {
    const lostCost = this.checker.uncountedCost;
    for (const process of processes) expect(await this.call(process)).toBe(true);
    await this.counted(lostCost);
  }

  /** Waits until the group has counted all calls but for `lostCost`, and has said so. */
  async counted(lostCost = 0): Promise<void> {
    const isCounted = (): boolean => this.checker.uncountedCost === lostCost;
    expect(await this.#platform.pass(countingMsMax, isCounted)).toBe(true);
    await this.#platform.pass(50);
  }

  /** Calls each of `processes` until it allows no more. Resolves with the number of allowed calls. */
  async flood(processes: Processes): Promise<number> {
    let count = 0;
    for (const process of processes) while (await this.call(process)) count += 1;
    return count;
  }

  /** Fills the window with an exact call, which tells no other process. */
  async fill(): Promise<void> {
    const store = storeOf(this.#platform.leader);
    const entry = await this.#platform.done(store.get("visitor"));
    const cost = options.limit - Number(entry?.value);
    const answered = this.checker.called(cost);
    answered(
      await this.#platform.done(store.rateLimit("visitor", { ...options, cost, tolerance: 0 })),
    );
  }
}

function storeOf({ application }: AppProcess) {
  assert(application !== undefined, "the process is ready");
  return application.store;
}

/** Lets `processes` serve another visitor for `ms`, so that they take their shares and keep them. */
async function keepBusy(platform: Platform, processes: Processes, ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= 3000) {
    for (const process of processes) void outcomeOf(storeOf(process).rateLimit("other", options));
    await platform.pass(Math.min(leftMs, 3000));
  }
}

async function startClients(platform: Platform, count: number): Promise<Processes> {
  const clients = Array.from({ length: count }, () => platform.startClient());
  await platform.ready(clients);
  return clients;
}

/** A group with fixed members, and clients that hold all shares and know the visitor. */
async function withClients(count: number, plan: Partial<PlatformPlan> = {}) {
  const { instanceCount = 1 } = plan;
  const fixed = { membership: "fixed", instanceCount, writesKeys: false, drains: true } as const;
  const platform = await formed(instanceCount, { ...fixed, ...plan });
  const clients = await startClients(platform, count);
  const visitor = new Visitor(platform);
  await keepBusy(platform, clients, 6000);
  await visitor.greet(clients);
  return { platform, clients, visitor };
}

describe("a full window is exceeded by no more than its tolerance", () => {
  test("when six processes know only a low count", async () => {
    const { clients, visitor } = await withClients(6);
    await visitor.fill();
    expect(await visitor.flood(clients)).toBe(30);
  });

  longTest("when counts are slow to arrive", async () => {
    const { platform, clients, visitor } = await withClients(3);
    await visitor.fill();
    platform.answerMs = 4000;
    expect(await visitor.flood([...clients, ...clients])).toBe(30);
  });

  longTest("when six processes have just asked for their shares together", async () => {
    const { platform, visitor } = await withClients(0);
    const clients = await startClients(platform, 6);
    await keepBusy(platform, clients, 400);
    await visitor.greet(clients);
    await visitor.fill();
    expect(await visitor.flood(clients)).toBeGreaterThan(0);
  });

  longTest(
    "when killed processes have not reported their calls, and others take their place",
    async () => {
      const { platform, clients, visitor } = await withClients(3);
      for (const client of clients) expect(await visitor.call(client, 10)).toBe(true);
      platform.kill(clients);
      const successors = await startClients(platform, 3);
      await keepBusy(platform, successors, 21_000);
      await visitor.greet(successors);
      await visitor.fill();
      expect(await visitor.flood(successors)).toBe(0);
      expect(visitor.checker.uncountedCost).toBe(30);
    },
  );

  longTest("when machines are suspended until their shares have passed to others", async () => {
    const { platform, clients, visitor } = await withClients(3);
    for (const { clock } of clients) clock.suspend();
    await platform.pass(options.windowMs + 13_000);
    const successors = await startClients(platform, 3);
    await keepBusy(platform, successors, 1000);
    await visitor.greet(successors);
    await visitor.fill();
    for (const { clock } of clients) clock.resume();
    expect(await visitor.flood([...successors, ...clients])).toBe(30);
  });

  longTest("when shares that were used pass to processes that know only a low count", async () => {
    const { platform, clients, visitor } = await withClients(6);
    const [leaving, staying] = [clients.slice(0, 3), clients.slice(3)];
    await visitor.fill();
    expect(await visitor.flood(leaving)).toBe(15);
    await platform.stop(leaving);
    await keepBusy(platform, staying, 5000);
    expect(await visitor.flood(staying)).toBeLessThanOrEqual(15);
  });
});

longTest("a process that is cut off stops using its share", async () => {
  const { platform, visitor } = await withClients(0, { instanceCount: 3 });
  const apart = followersOf(platform).slice(0, 1);
  await keepBusy(platform, apart, 1000);
  await visitor.greet(apart);
  platform.split(apart);
  expect(await visitor.call(at(apart, 0))).toBe(true);
  await keepBusy(platform, apart, 6000);
  expect(await visitor.flood(apart)).toBe(0);
});

/** Three members that have their shares and their tables. */
async function withMembers() {
  const { platform, visitor } = await withClients(0, { instanceCount: 3 });
  await keepBusy(platform, platform.running, 3000);
  return { platform, visitor, apart: followersOf(platform).slice(0, 1) };
}

describe("a member that lags", () => {
  test("allows only its share to a visitor whom its table lacks", async () => {
    const { platform, visitor, apart } = await withMembers();
    platform.split(apart);
    await visitor.greet([platform.leader]);
    await visitor.fill();
    expect(await visitor.flood([...platform.running, ...apart])).toBe(10);
  });

  longTest("stops refusing by its table, which misses a reset", async () => {
    const { platform, visitor, apart } = await withMembers();
    await visitor.greet(apart);
    await visitor.fill();
    await platform.pass(200);
    expect(await visitor.flood(apart)).toBe(0);
    platform.split(apart);
    await platform.done(storeOf(platform.leader).delete("visitor"));
    await platform.pass(1100);
    // The call fails. The checker would object to a refusal.
    expect(await visitor.flood(apart)).toBe(0);
  });
});

longTest("a window that has ended leaves the table", async () => {
  const { platform, visitor } = await withClients(0);
  await visitor.greet(platform.running);
  await keepBusy(platform, platform.running, options.windowMs + 2000);
  expect(await visitor.flood(platform.running)).toBe(options.limit);
});

longTest("a reset reaches a process that refuses by itself within a second", async () => {
  const { platform, clients, visitor } = await withClients(1);
  await visitor.fill();
  await visitor.flood(clients);
  await platform.done(storeOf(platform.leader).delete("visitor"));
  expect(await visitor.call(at(clients, 0))).toBe(false);
  await platform.pass(1001);
  expect(await visitor.call(at(clients, 0))).toBe(true);
});

longTest("a machine that was suspended does not refuse by the count from before", async () => {
  const { platform, clients, visitor } = await withClients(1);
  const client = at(clients, 0);
  await visitor.fill();
  await visitor.flood(clients);
  client.clock.suspend();
  await platform.done(storeOf(platform.leader).delete("visitor"));
  await platform.pass(3000);
  client.clock.resume();
  expect(await visitor.call(client)).toBe(true);
});

longTest("a count whose answer comes too late is not sent again", async () => {
  const { platform, clients, visitor } = await withClients(1);
  expect(await visitor.call(at(clients, 0), 10)).toBe(true);
  platform.answerMs = 6000;
  await platform.pass(4000);
  platform.answerMs = 0;
  await platform.pass(4000);
  expect(visitor.checker.uncountedCost).toBe(0);
});

longTest.each<[string, Partial<PlatformPlan>]>([
  ["closes its store", { drains: true }],
  ["has no handler for signals", {}],
  ["has neither a handler nor a thread", { hasThread: false }],
  ["exits at once", { exitPerMille: 1000 }],
])(
  "in a calm group, calls wait for no write, and all are counted: also those of an instance that %s",
  async (_, plan) => {
    const platform = await formed(4, { writesKeys: false, ...plan });
    const visitor = new Visitor(platform);
    await keepBusy(platform, platform.running, 6000);
    await visitor.greet(platform.running);
    const beganMs = platform.now();
    for (const process of platform.running) await visitor.call(process, 2);
    expect([platform.now(), visitor.checker.uncountedCost]).toEqual([beganMs, 8]);
    await platform.stop(followersOf(platform).slice(0, 1));
    await visitor.counted();
    // The release of its shares must be applied no more often than the instance has asked for it.
    platform.leader.group.writes.finish();
  },
);
