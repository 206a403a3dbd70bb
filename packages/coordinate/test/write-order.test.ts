// The writes of a store that succeed take effect in the order of their calls, although none is awaited.
import { at, expected, type RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { describe, expect, test } from "vitest";
import { storeOn } from "../src/facade/view.ts";
import type { StorePutOptions } from "../src/front/writes.ts";
import { Group } from "./linked-group.ts";
import { platformOf } from "./linked-stores.ts";

/** Returns the store of a follower, and a `put` that remembers how each call has ended. */
async function open(hasThread: boolean, isFirstWrite = false) {
  const [group, leader] = await Group.of(3);
  const [follower, other] = [at(group.followers, 0), at(group.followers, 1)];
  const platform = platformOf(group.clock, new SeededRandom(1));
  const store = hasThread ? follower.store : storeOn(platform, follower.far.member);
  if (!isFirstWrite) await group.done(store.put("first", 1));
  await group.run(1000);
  const calls: Promise<number | RaftError>[] = [];
  const put = (options: StorePutOptions = {}, length = 1): void => {
    const call = store.put("key", "x".repeat(length), { timeoutMs: 30_000, ...options });
    calls.push(call.then(({ revision }) => revision, expected));
  };
  const ends = () => group.done(Promise.all(calls));
  const expectAllInOrder = async (): Promise<void> => {
    const revisions = await ends();
    expect(revisions).toEqual(revisions.map(Number).toSorted((a, b) => a - b));
  };
  /** Loses the next `count` frames of a type, on whatever link. */
  const lose = (type: string, count: number): void => {
    group.hub.meddle(({ frame }) => (frame.type === type && count-- > 0 ? 0 : 1));
  };
  const [leaderId, id] = [leader.far.replica.id, follower.far.replica.id];
  const reconnect = (): void => {
    group.hub.cut(leaderId, id);
    group.hub.meddle(() => 1);
    group.hub.join(leaderId, id);
  };
  return { group, store, other, leaderId, put, ends, expectAllInOrder, lose, reconnect };
}

describe.for([false, true])("the writes of a store (with a thread: %s)", (hasThread) => {
  test("keep their order when the leader crashes while some are with it, and others wait", async () => {
    const { group, leaderId, put, expectAllInOrder } = await open(hasThread);
    group.clockOf(leaderId).pause();
    for (let count = 0; count < 20; count++) put({}, 100_000);
    await group.run(50);
    group.kill(leaderId);
    await expectAllInOrder();
  });

  test("may repeat an earlier write by its idempotency key while the leader crashes", async () => {
    const { group, store, leaderId } = await open(hasThread);
    const first = await group.done(store.put("key", 1, { idempotencyKey: "a" }));
    await group.done(store.put("other", 1));
    group.clockOf(leaderId).pause();
    const again = store.put("key", 1, { idempotencyKey: "a" }).catch(expected);
    await group.run(50);
    group.kill(leaderId);
    expect(await group.done(again)).toEqual(first);
  });

  test("keep their order when the leader falls silent, whatever their timeouts", async () => {
    const { group, leaderId, put, expectAllInOrder } = await open(hasThread);
    group.clockOf(leaderId).pause();
    for (let count = 0; count < 30; count++) {
      put({ timeoutMs: count % 2 === 0 ? 40_000 : 8000 });
      await group.run(150);
    }
    await expectAllInOrder();
  });

  test("keep their order when the connection breaks amid them", async () => {
    const { group, put, expectAllInOrder, lose, reconnect } = await open(hasThread);
    lose("forward", Infinity);
    for (let count = 0; count < 10; count++) {
      if (count === 5) reconnect();
      put();
      await group.run(5, 5);
    }
    await expectAllInOrder();
  });

  test("keep their order while the session is opened, with or without a key or a TTL", async () => {
    const { put, expectAllInOrder } = await open(hasThread, true);
    for (const options of [
      {},
      { idempotencyKey: "a" },
      { ttlMs: 60_000 },
      { previous: true },
      {},
    ]) {
      put(options);
    }
    await expectAllInOrder();
  });

  test("keep their order when the session has expired, and is opened again", async () => {
    const { group, other, put, expectAllInOrder } = await open(hasThread);
    group.clockOf(other.far.replica.id).setWall(group.clock.wall() + 7_200_000);
    await group.done(other.store.put("later", 1));
    const putInEachIteration = async (): Promise<void> => {
      for (let count = 0; count < 40; count++) {
        put();
        await new Promise<void>((resolve) => group.clock.defer(resolve));
      }
    };
    await group.done(putInEachIteration());
    await expectAllInOrder();
  });

  test("keep their order when more are made than may be in flight, and the last has a key", async () => {
    const { put, expectAllInOrder } = await open(hasThread);
    for (let count = 0; count < 520; count++) put({ previous: true });
    put({ idempotencyKey: "last" });
    await expectAllInOrder();
  });

  test("keep their order while a watch begins", async () => {
    const { group, store, put, expectAllInOrder } = await open(hasThread);
    const watch = store.watch("key");
    put();
    const putSoon = async (): Promise<void> => {
      await watch.ready;
      for (let count = 0; count < 10; count++) await Promise.resolve(put());
    };
    await group.done(putSoon());
    await expectAllInOrder();
  });

  test("all succeed if only the answer to the first is lost", async () => {
    const { group, put, expectAllInOrder, lose } = await open(hasThread);
    lose("forward-result", 1);
    put();
    await group.run(100);
    put();
    await expectAllInOrder();
  });

  test("end as unknown if they are repeated after a later one has succeeded", async () => {
    const { group, put, ends, lose } = await open(hasThread);
    lose("forward", 1);
    put();
    await group.run(100);
    put();
    expect(await ends()).toMatchObject([{ outcome: "unknown" }, expect.any(Number)]);
  });

  test("do not both succeed if the leader has only the second, and its answer is lost", async () => {
    const { group, put, ends, lose, reconnect } = await open(hasThread);
    for (const type of ["forward", "forward-result"]) {
      lose(type, 1);
      put();
      await group.run(100);
    }
    reconnect();
    expect(await ends()).toMatchObject([expect.any(Number), { outcome: "unknown" }]);
  });

  test.for(["lock", "withLock"] as const)(
    "take effect before the release of %s if they are updates",
    async (way) => {
      const { group, store, other } = await open(hasThread);
      const pause = (ms: number) => new Promise<void>((end) => group.clock.setTimer(ms, end));
      const work = (): void => {
        void store.update("key", () => pause(300).then(() => "holder"));
        void store.update("stuck", () => new Promise(() => {})).catch(expected);
      };
      const hold = async (): Promise<unknown> => {
        if (way === "withLock") await store.withLock("lock", work);
        else {
          const lock = await store.lock("lock");
          work();
          await lock.release();
        }
        return other.store.withLock("lock", () => other.store.get("key"), { timeoutMs: 10_000 });
      };
      expect(await group.done(hold())).toMatchObject({ value: "holder" });
    },
  );

  test("do not hold up a lock that the function of their update takes", async () => {
    const { group, store } = await open(hasThread);
    const locked = async () => store.withLock("lock", () => 1);
    const beganAt = group.clock.now();
    await group.done(Promise.all([store.update("a", locked), store.update("b", locked)]));
    expect(group.clock.now() - beganAt).toBeLessThan(1000);
  });

  test("take effect before the next holder has their lock, also if they must be repeated", async () => {
    const { group, store, other, put, ends, lose } = await open(hasThread);
    const lock = await group.done(store.lock("lock"));
    const next = other.store.withLock("lock", () => other.store.put("key", "next"));
    await group.run(500);
    lose("forward", 1);
    put({ timeoutMs: 2000 });
    await group.done(Promise.all([lock.release(), next]));
    expect(await ends()).toEqual([expect.any(Number)]);
    expect((await group.done(store.get("key")))?.value).toBe("next");
  });
});
