import { RaftError } from "@quorate/core";
import { nextIteration } from "@quorate/node";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Breaker, silenceMsMax, stepMs } from "./breaker.ts";

/** A call that the test settles, and what its caller has seen of it. */
interface Call {
  seen: string;
  answer?: (value: string) => void;
  fail?: (error: unknown) => void;
}

class Scene {
  readonly clock = new ManualClock();
  readonly probes: Call[] = [];
  leaderlessMs = 0;
  readonly #breaker = new Breaker(this.clock);

  async call(): Promise<Call> {
    const call: Call = { seen: "nothing" };
    const probe = (): Promise<string> => {
      const one = { seen: "nothing" };
      this.probes.push(one);
      return pending(one);
    };
    this.#breaker
      .call({ probe, leaderlessMs: () => this.leaderlessMs }, () => pending(call))
      .then(
        (value) => (call.seen = value),
        (error: unknown) =>
          (call.seen = error instanceof RaftError ? `${error.code}, ${error.outcome}` : "a bug"),
      );
    await nextIteration();
    return call;
  }

  async pass(ms: number): Promise<void> {
    await nextIteration();
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      this.clock.advance(stepMs);
      await nextIteration();
    }
  }

  /** Whether a new call gets through. If so, it is answered. */
  async letsThrough(): Promise<boolean> {
    const call = await this.call();
    call.answer?.("answer");
    await nextIteration();
    expect(call.seen).toBe(call.answer ? "answer" : "unavailable, not-applied");
    return call.answer !== undefined;
  }
}

function pending(call: Call): Promise<string> {
  return new Promise((answer, fail) => Object.assign(call, { answer, fail }));
}

async function tripped(): Promise<Scene> {
  const scene = new Scene();
  await scene.call();
  await scene.pass(silenceMsMax);
  return scene;
}

test("the error says what to check, and how to let requests pass", async () => {
  const clock = new ManualClock();
  const target = { probe: () => pending({ seen: "nothing" }), leaderlessMs: () => 0 };
  const failure = new Breaker(clock).call(target, target.probe).catch(String);
  for (let passedMs = 0; passedMs <= silenceMsMax; passedMs += stepMs) {
    await nextIteration();
    clock.advance(stepMs);
  }
  expect(await failure).toMatch(/out of reach.*quorate status.*passOnStoreError.*skipOnError/);
});

test("silence ends all waiting calls, and later ones at once, until a probe is answered", async () => {
  const scene = new Scene();
  const first = await scene.call();
  await scene.pass(silenceMsMax - stepMs);
  const last = await scene.call();
  expect(first.seen).toBe("nothing");
  await scene.pass(stepMs);
  expect([first.seen, last.seen]).toEqual(["unavailable, unknown", "unavailable, unknown"]);
  expect(await scene.letsThrough()).toBe(false);
  expect(scene.probes).toHaveLength(1);

  scene.probes[0]?.answer?.("");
  await scene.pass(0);
  expect(await scene.letsThrough()).toBe(true);
  await scene.pass(stepMs);
  expect(scene.clock.timerCount).toBe(0);
});

test("one slow call among answered ones trips nothing, even when it times out", async () => {
  const scene = new Scene();
  const slow = await scene.call();
  for (let count = 0; count < 3; count++) {
    await scene.pass(silenceMsMax / 2);
    expect(await scene.letsThrough()).toBe(true);
  }
  slow.fail?.(new RaftError("deadline_exceeded", ""));
  await scene.pass(0);
  expect(slow.seen).toBe("deadline_exceeded, unknown");
  expect(await scene.letsThrough()).toBe(true);
});

test.for([
  ["unavailable", false],
  ["deadline_exceeded", false],
  ["busy", true],
  ["disk_full", true],
  ["permission_denied", true],
] as const)("after a call has failed with %s, others get through: %s", async ([code, expected]) => {
  const scene = new Scene();
  (await scene.call()).fail?.(new RaftError(code, ""));
  await scene.pass(0);
  expect(await scene.letsThrough()).toBe(expected);
});

test("a blocked event loop is not taken for silence", async () => {
  const scene = new Scene();
  const call = await scene.call();
  scene.clock.pause(10 * silenceMsMax);
  await scene.pass(stepMs);
  expect(call.seen).toBe("nothing");
});

test("a member that has long known no leader does not wait for the silence", async () => {
  const scene = new Scene();
  scene.leaderlessMs = silenceMsMax - 1;
  const call = await scene.call();
  await scene.pass(stepMs);
  expect(call.seen).toBe("nothing");
  scene.leaderlessMs = silenceMsMax;
  await scene.pass(stepMs);
  expect(call.seen).toBe("unavailable, unknown");
});

test("probes go on without any call, and end with an error that is not transient", async () => {
  const scene = await tripped();
  scene.probes[0]?.fail?.(new RaftError("unavailable", ""));
  await scene.pass(stepMs);
  expect(await scene.letsThrough()).toBe(false);
  scene.probes[1]?.fail?.(new RaftError("closed", ""));
  await scene.pass(stepMs);
  expect(scene.probes).toHaveLength(2);
  expect(await scene.letsThrough()).toBe(true);
});

test("a call between two probes starts one, and waits only a moment for it", async () => {
  const scene = await tripped();
  scene.probes[0]?.fail?.(new RaftError("unavailable", ""));
  await scene.pass(0);
  const early = await scene.call();
  await scene.pass(stepMs);
  expect(early.seen).toBe("unavailable, not-applied");

  scene.probes[1]?.fail?.(new RaftError("unavailable", ""));
  await scene.pass(0);
  const late = await scene.call();
  scene.probes[2]?.answer?.("");
  await scene.pass(0);
  expect(late.answer).toBeDefined();
});
