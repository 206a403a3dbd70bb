// @module-tag long
import { RaftError } from "@quorate/core";
import { type KvAnswer, type KvQuery, StoreMember } from "@quorate/store";
import { afterEach, expect, test, vi } from "vitest";
import { longTest, sized } from "../../../../../scripts/suite/effort.ts";
import { seedsFor } from "../../../test/seeds.ts";
import type { Decision } from "../decisions/decision.ts";
import { parseWholeScenario, printWholeScenario } from "../decisions/scenario.ts";
import { storeCoverageKinds } from "../plan/coverage.ts";
import { calmWholePlan } from "../plan/plan.ts";
import { SkewedClock } from "../ports/skewed-clock.ts";
import { runWhole } from "../run.ts";
import { replay, type Setup, shrinkDecisions } from "../shrink.ts";
import { simulateWhole } from "../simulate-whole.ts";
import { storeApp } from "./app.ts";
import { workloadLabelOf } from "./clients/workloads.ts";
import { drawStoreFaultRates, drawStorePlan } from "./plan.ts";
import { StoreService } from "./service.ts";

const setup: Setup<KvQuery, KvAnswer> = {
  app: storeApp,
  service: (world) => new StoreService(world),
};
const plan = { ...calmWholePlan, store: 1, nodes: 1 };
const decisions = Array.from({ length: 30 }, (_, number): Decision => {
  return { kind: "at", at: 400_000 + 10_000 * number, what: { kind: "errand", node: 1, number } };
});

afterEach(() => vi.restoreAllMocks());

test(
  "seeds of the store hold, and at the long size its clients meet with everything",
  { timeout: 0 },
  async () => {
    const kinds = storeCoverageKinds.filter((kind) =>
      /^(store|watch|mirror|lease|lock|job|access)-/.test(kind),
    );
    const unseen = new Set(sized([], kinds));
    unseen.delete("store-expire-in-vain");
    const varied = sized([76], [2, 17, 18, 19, 32, 35, 37, 38, 40, 56, 76, 82]);
    for (const seed of seedsFor(unseen, { varied, thoroughCount: 10, seedMax: 200 })) {
      const { coverage } = await simulateWhole(seed, { service: "store" });
      for (const kind of coverage.keys()) unseen.delete(kind);
    }
    expect([...unseen]).toEqual([]);
  },
);

longTest(
  "the decisions of a run of the store, written down and played, give the same run",
  async () => {
    const drawn = { ...drawStorePlan(2), lengthMs: 2000 };
    const run = await runWhole({
      ...setup,
      plan: drawn,
      trouble: { kind: "draw", faultRates: drawStoreFaultRates(drawn) },
    });
    expect(run.coverage.get("store-write")).toBeGreaterThan(0);
    const text = printWholeScenario({
      comments: [],
      expect: "holds",
      plan: drawn,
      decisions: run.decisions,
    });
    expect(await replay(parseWholeScenario(text), setup)).toMatchObject({
      hash: run.hash,
      failure: undefined,
    });
  },
);

longTest("a failure of the store shrinks to the workload that shows it", async () => {
  vi.spyOn(StoreMember.prototype, "renew").mockResolvedValue(1_000_000);
  const small = await shrinkDecisions(plan, decisions, "I20", setup, 30);
  expect(small?.decisions.map((each) => workloadLabelOf(plan.seed, each))).toEqual([
    "hold a lease",
  ]);
});

test.each([new TypeError("oops"), new RaftError("invalid_options", "oops")])(
  "a call that is rejected with %s fails the run",
  async (error) => {
    vi.spyOn(StoreMember.prototype, "range").mockRejectedValue(error);
    const { failure } = await replay({ plan, decisions }, setup);
    expect(failure?.message).toContain("oops");
  },
);

longTest("a node that closes while many writes wait for a leader leaves no timers", async () => {
  await expect(simulateWhole(708_235_739_293, { service: "store" })).resolves.toBeDefined();
});

longTest("a write that begins while its node closes leaves no timer", async () => {
  await expect(simulateWhole(262_753_661_491, { service: "store" })).resolves.toBeDefined();
});

longTest("a proposal is not late if its process is paused in the turn of the call", async () => {
  await expect(simulateWhole(583_981_127_905, { service: "store" })).resolves.toBeDefined();
});

longTest("a watch that starves fails the run", async () => {
  vi.spyOn(StoreMember.prototype, "watch").mockReturnValue(new Promise(() => {}));
  const { failure } = await replay({ plan, decisions }, setup);
  expect(failure?.message).toContain("errand-not-finished");
});

longTest.each([
  ["format-not-switched", 0],
  ["lease-not-ended", 500],
])("members that are too slow fail with %s", async (stall, ratePerMille) => {
  class Slow extends StoreService {
    override open(
      ...[life, clock]: Parameters<StoreService["open"]>
    ): ReturnType<StoreService["open"]> {
      if (ratePerMille === 0) return { stateMachine: super.open(life, clock).stateMachine };
      return super.open(life, new SkewedClock(this.world.timeline, life, 1, ratePerMille));
    }
  }
  const { failure } = await replay(
    { plan, decisions: [] },
    { ...setup, service: (world) => new Slow(world) },
  );
  expect(failure?.message).toContain(stall);
});
