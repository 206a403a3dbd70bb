import { RaftError } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import type { EtcdRetention } from "../api/options.ts";
import { Compactor } from "./compactor.ts";

/** A store whose revision is the number of minutes that have passed. */
function world(retention: EtcdRetention) {
  const clock = new ManualClock();
  const state = { isLeader: true, isDown: false, compactions: [] as string[] };
  const store = {
    revision: 0,
    async compact(revision: number) {
      if (state.isDown) throw new RaftError("unavailable", "no majority");
      state.compactions.push(`${revision} at ${store.revision}`);
      return { revision, index: 1, isReplay: false };
    },
  };
  const compactor = new Compactor({ store, clock, isLeader: () => state.isLeader }, retention);
  const pass = async (minutes: number): Promise<void> => {
    for (let left = minutes; left > 0; left--) {
      store.revision += 1;
      clock.advance(60_000);
      await new Promise(setImmediate);
    }
  };
  return { state, compactor, pass };
}

test("a Compactor keeps the history of its period, and compacts once in each, or once an hour", async () => {
  const short = world({ ms: 10 * 60_000 });
  await short.pass(35);
  expect(short.state.compactions).toEqual(["1 at 11", "11 at 21", "21 at 31"]);
  const long = world({ ms: 3 * 3_600_000 });
  await long.pass(310);
  expect(long.state.compactions).toEqual(["6 at 186", "66 at 246", "126 at 306"]);
});

test("a Compactor keeps a number of revisions, every five minutes until it is closed", async () => {
  const { state, compactor, pass } = world({ revisionCount: 3 });
  await pass(12);
  compactor.close();
  await pass(12);
  expect(state.compactions).toEqual(["2 at 5", "7 at 10"]);
});

test("a Compactor of a follower waits, knows what is old once it leads, and tries again soon", async () => {
  const { state, pass } = world({ ms: 10 * 60_000 });
  state.isLeader = false;
  await pass(30);
  Object.assign(state, { isLeader: true, isDown: true });
  await pass(1);
  state.isDown = false;
  await pass(1);
  expect(state.compactions).toEqual(["22 at 32"]);
});
