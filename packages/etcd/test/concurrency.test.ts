import { type ClientHttp2Stream, constants } from "node:http2";
import { anonymous, type GuardedStore } from "@quorate/store";
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  type MockInstance,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { fastForward } from "../../node/test/elections.ts";
import { Election } from "../src/proto/election_pb.ts";
import { Lock } from "../src/proto/lock_pb.ts";
import { KV, Lease } from "../src/proto/rpc_pb.ts";
import { bytes, type Client, Connection, text } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { keys, outcomeOf, pair, polling, revisionOf, shown, within } from "./shorthand.ts";

let group: Group;
let kv: Client<typeof KV>;
let leases: Client<typeof Lease>;
let locks: Client<typeof Lock>;
let elections: Client<typeof Election>;
beforeAll(async () => {
  group = await startGroup();
  kv = group.client(KV);
  leases = group.client(Lease);
  locks = group.client(Lock);
  elections = group.client(Election);
});
afterAll(() => group.close());

const grant = async (ID = 0n): Promise<bigint> => (await leases.leaseGrant({ ID, TTL: 600n })).ID;
const untilQueued = (name: string, count: bigint): Promise<boolean> =>
  vi.waitUntil(async () => (await kv.range(within(name))).count === count, polling);

/** Holds the next write back, which settles `held`. `arrive` lets it go on, and returns its result. */
function holdNextWrite(): {
  write: MockInstance<GuardedStore["write"]>;
  held: Promise<void>;
  arrive: () => unknown;
} {
  const stores = Object.getPrototypeOf(group.store.raw.as(anonymous)) as GuardedStore;
  const [held, late] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const write = vi.spyOn(stores, "write").mockImplementationOnce(async (...args) => {
    held.resolve();
    await late.promise;
    return group.store.raw.write(...args);
  });
  onTestFinished(() => write.mockRestore());
  const arrive = (): unknown => {
    late.resolve();
    return write.mock.results[0]?.value;
  };
  return { write, held: held.promise, arrive };
}

describe("locks", () => {
  test("the key is the name and the lease in hexadecimal, and asking again changes nothing", async () => {
    for (const [lease, key] of [
      [0xabn, "plain/ab"],
      [-0xabn, "plain/-ab"],
    ] as const) {
      const request = { name: bytes("plain"), lease: await grant(lease) };
      const held = await locks.lock(request);
      expect(text(held.key)).toBe(key);
      expect(await locks.lock(request)).toEqual(held);
      expect((await kv.range(keys(key))).kvs).toMatchObject([
        { lease, createRevision: revisionOf(held) },
      ]);
      expect(revisionOf(await locks.unlock({ key: held.key }))).toBe(revisionOf(held) + 1n);
    }
  });

  test("a request without a lease gets one of a minute, and one with an unknown lease fails", async () => {
    const { key } = await locks.lock({ name: bytes("bare") });
    const ID = BigInt(`0x${text(key).slice("bare/".length)}`);
    expect(await leases.leaseTimeToLive({ ID })).toMatchObject({ grantedTTL: 60n });
    expect(await outcomeOf(locks.lock({ lease: 404n }))).toMatch(/ requested lease not found$/);
    expect(await outcomeOf(locks.unlock())).toMatch(/ key is not provided$/);
  });

  test("it passes in the order of asking, also from a client that has put its key by itself", async () => {
    const name = bytes("order");
    await kv.put(pair("order/ffff"));
    const second = locks.lock({ name, lease: await grant(2n) });
    await untilQueued("order", 2n);
    const third = locks.lock({ name, lease: await grant(1n) });
    await untilQueued("order", 3n);
    const revision = revisionOf(await kv.deleteRange(keys("order/ffff")));
    expect(await second).toMatchObject({ key: bytes("order/2"), header: { revision } });
    await leases.leaseRevoke({ ID: 2n });
    expect(await third).toMatchObject({
      key: bytes("order/1"),
      header: { revision: revision + 1n },
    });
  });

  test("one who gives up or goes away leaves the queue, and the next waits for the holder", async () => {
    const name = bytes("leave");
    const { key } = await locks.lock({ name, lease: await grant() });
    const connection = new Connection(group.url);
    const leaving = outcomeOf(connection.client(Lock).lock({ name, lease: await grant() }));
    await untilQueued("leave", 2n);
    const staying = locks.lock({ name, lease: await grant() });
    await untilQueued("leave", 3n);
    connection.close();
    await leaving;
    const hasty = group
      .client(Lock, { "grpc-timeout": "200m" })
      .lock({ name, lease: await grant() });
    expect(await outcomeOf(hasty)).toMatch(/^4 /);
    await untilQueued("leave", 2n);
    const revision = revisionOf(await locks.unlock({ key }));
    expect(revisionOf(await staying)).toBe(revision);
  });

  test("one whose lease ends while it waits gets neither the lock nor the office", async () => {
    const name = bytes("late");
    const { key } = await locks.lock({ name, lease: await grant() });
    const [one, other] = [await grant(), await grant()];
    const outcomes = [
      locks.lock({ name, lease: one }),
      elections.campaign({ name, lease: other }),
    ].map(outcomeOf);
    await untilQueued("late", 3n);
    for (const ID of [one, other]) await leases.leaseRevoke({ ID });
    await locks.unlock({ key });
    expect(await Promise.all(outcomes)).toEqual([
      "2 mutex: session is expired",
      "2 election: not leader",
    ]);
  });
});

describe.each(["lock", "campaign"])("the late delete of a cancelled %s", (method) => {
  test.each(["waits", "has waited and won", "has won at once"])(
    "spares a retry that %s",
    async (state) => {
      const name = `${method} ${state}`;
      const request = { name: bytes(name), lease: await grant() };
      const ask = (to: Pick<Group, "client">): Promise<unknown> =>
        method === "lock" ? to.client(Lock).lock(request) : to.client(Election).campaign(request);
      await kv.put(pair(`${name}/holder`));
      const release = () => kv.deleteRange(keys(`${name}/holder`));
      const connection = new Connection(group.url);
      const cancelled = ask(connection).catch(() => {});
      await untilQueued(name, 2n);

      const { write, held, arrive } = holdNextWrite();
      connection.close();
      await Promise.all([cancelled, held]);

      if (state === "has won at once") await release();
      const { length } = write.mock.calls;
      const retry = ask(group);
      await vi.waitUntil(() => write.mock.settledResults[length]?.type === "fulfilled", polling);
      if (state === "waits") await arrive();
      await release();
      await retry;
      await arrive();
      expect((await kv.range(within(name))).kvs).toMatchObject([{ lease: request.lease }]);
    },
  );
});

describe("a call that was cancelled before its key was put", () => {
  /** Holds the first write of `ask` back, and cancels the call. The result lets it go on, and awaits it. */
  async function delayed(ask: (to: Connection) => Promise<unknown>): Promise<() => Promise<void>> {
    const connection = new Connection(group.url);
    onTestFinished(() => connection.close());
    const request = vi.spyOn(connection.session, "request");
    const { held, arrive } = holdNextWrite();
    const cancelled = outcomeOf(ask(connection));
    await held;
    const stream = request.mock.results[0]?.value as ClientHttp2Stream;
    stream.close(constants.NGHTTP2_CANCEL);
    expect(await cancelled).not.toBe("ok");
    // The server has seen that before it answers the next call of the connection.
    await connection.client(KV).range(keys("any"));
    return async () => {
      await arrive();
      // These come after all that the cancelled call could write now: a put, and a delete.
      for (let count = 0; count < 3; count++) await kv.put(pair("later"));
    };
  }

  test("leaves the place of its retry alone", async () => {
    const request = { name: bytes("overtaken"), lease: await grant() };
    await kv.put(pair("overtaken/holder"));
    const arrive = await delayed((to) => to.client(Lock).lock(request));
    const retry = outcomeOf(locks.lock(request));
    await untilQueued("overtaken", 2n);
    await arrive();
    await kv.deleteRange(keys("overtaken/holder"));
    expect(await retry).toBe("ok");
  });

  test("does not undo what its retry has proclaimed", async () => {
    const request = { name: bytes("outdated"), lease: await grant(), value: bytes("old") };
    const arrive = await delayed((to) => to.client(Election).campaign(request));
    const { leader } = await elections.campaign(request);
    await elections.proclaim({ leader, value: bytes("new") });
    await arrive();
    expect((await elections.leader(request)).kv?.value).toEqual(bytes("new"));
  });

  longTest("does not take the lock when a majority is back", async () => {
    const three = await startGroup(3);
    onTestFinished(() => three.close());
    const { ID: lease } = await three.client(Lease).leaseGrant({ TTL: 600n });
    const leader = await three.leader();
    const [survivor = expect.unreachable(), other = expect.unreachable()] = three.members.filter(
      (member) => member !== leader,
    );
    await survivor.client(KV).put(pair("ready"));
    await Promise.all([leader.stop(), other.stop()]);
    await fastForward("it has no leader", () => survivor.store.replica.status().leader === 0);
    const connection = new Connection(survivor.url);
    const cancelled = outcomeOf(connection.client(Lock).lock({ name: bytes("gone"), lease }));
    await connection.client(KV).range({ key: bytes("ready"), serializable: true });
    connection.close();
    await cancelled;
    await three.restart(other.id);
    await survivor.client(KV).put(pair("back"));
    expect((await survivor.client(KV).range(within("gone"))).kvs).toEqual([]);
  });
});

describe("elections", () => {
  test("an observer sees each leader and all that it proclaims", async () => {
    const name = bytes("office");
    expect(await outcomeOf(elections.leader({ name }))).toBe("2 election: no leader");
    const observer = elections.observe({ name });
    const seen = async (): Promise<string | undefined> => shown((await observer.next()).kv);
    const won = await elections.campaign({ name, lease: await grant(0xan), value: bytes("one") });
    const { leader } = won;
    expect(leader).toMatchObject({
      name,
      key: bytes("office/a"),
      lease: 0xan,
      rev: revisionOf(won),
    });
    expect(await seen()).toBe("office/a=one");
    const next = elections.campaign({ name, lease: await grant(0xbn), value: bytes("other") });
    await untilQueued("office", 2n);
    await elections.proclaim({ leader, value: bytes("two") });
    await elections.campaign({ name, lease: 0xan, value: bytes("three") });
    expect(shown((await elections.leader({ name })).kv)).toBe("office/a=three");
    await elections.resign({ leader });
    expect([await seen(), await seen(), await seen()]).toEqual([
      "office/a=two",
      "office/a=three",
      "office/b=other",
    ]);
    expect((await next).leader?.lease).toBe(0xbn);
    observer.cancel();
  });

  test("a leader that campaigns again with a lease that is gone gives up its key", async () => {
    const [name, lease] = [bytes("orphan"), await grant()];
    const { leader } = await elections.campaign({ name, lease });
    const other = await grant();
    await elections.proclaim({ leader: leader && { ...leader, lease: other } });
    await leases.leaseRevoke({ ID: lease });
    expect((await kv.range(within("orphan"))).count).toBe(1n);
    const again = elections.campaign({ name, lease, value: bytes("other") });
    expect(await outcomeOf(again)).toMatch(/ requested lease not found$/);
    expect((await kv.range(within("orphan"))).count).toBe(0n);
  });

  test("one that waits gives up its key too, but only if it brings another value", async () => {
    const [name, lease, other] = [bytes("heir"), await grant(), await grant()];
    const { leader } = await elections.campaign({ name, lease: await grant() });
    const key = bytes(`heir/${lease.toString(16)}`);
    await kv.put({ key, value: bytes("same"), lease: other });
    await leases.leaseRevoke({ ID: lease });
    const refused = elections.campaign({ name, lease, value: bytes("other") });
    expect(await outcomeOf(refused)).toMatch(/ requested lease not found$/);
    expect((await kv.range({ key })).count).toBe(0n);

    await kv.put({ key, value: bytes("same"), lease: other });
    const waiting = elections.campaign({ name, lease, value: bytes("same") });
    await vi.waitUntil(async () => (await kv.range({ key })).kvs[0]?.version === 2n, polling);
    await elections.resign({ leader });
    await waiting;
    expect((await kv.range({ key })).kvs).toMatchObject([{ lease: other }]);
  });

  test("an earlier leader can neither proclaim nor depose its successor under the same key", async () => {
    const request = { name: bytes("again"), lease: await grant() };
    const { leader } = await elections.campaign(request);
    await elections.resign({ leader });
    const revision = revisionOf(await elections.campaign(request));
    expect(await outcomeOf(elections.proclaim({ leader }))).toBe("2 election: not leader");
    expect(revisionOf(await elections.resign({ leader }))).toBe(revision);
    for (const call of [elections.proclaim(), elections.resign()].map(outcomeOf)) {
      expect(await call).toBe('2 "leader" field must be provided');
    }
  });
});
