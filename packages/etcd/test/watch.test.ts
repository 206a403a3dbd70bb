// @module-tag long
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { WatchCreateRequest_FilterType as Filter, KV } from "../src/proto/rpc_pb.ts";
import { bytes, type Client } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { huge, keys, pair, polling, revisionOf, shown, within } from "./shorthand.ts";
import { eventsOf, Watching } from "./watching.ts";

let group: Group;
let kv: Client<typeof KV>;
beforeAll(async () => {
  group = await startGroup(1, { server: { limits: { progressMs: 20, requestBytesMax: 100_000 } } });
  kv = group.client(KV);
});
afterAll(() => group.close());

const put = async (key: string, value = ""): Promise<bigint> =>
  revisionOf(await kv.put(pair(key, value)));
const refusal = (cancelReason: string) => ({
  watchId: -1n,
  created: true,
  canceled: true,
  cancelReason,
});

describe("beginning and ending", () => {
  test("created comes first, with the revision after which the events begin", async () => {
    const before = await put("first", "before");
    const stream = new Watching(group);
    expect(await stream.create(keys("first"))).toMatchObject({
      created: true,
      canceled: false,
      events: [],
      header: { revision: before },
    });
    const revision = await put("first", "after");
    const response = await stream.next();
    expect(response).toMatchObject({ created: false, header: { revision } });
    expect(eventsOf(response)).toEqual(["first=after"]);
    expect(await stream.create({ ...keys("first"), startRevision: before })).toMatchObject({
      created: true,
    });
    expect(eventsOf(await stream.next())).toEqual(["first=before", "first=after"]);
  });

  test("ids count from 0 and pass over those that the client has chosen, each only once", async () => {
    const stream = new Watching(group);
    const ids: bigint[] = [];
    for (const watchId of [1n, 0n, 0n, huge, -5n]) {
      ids.push((await stream.create({ watchId })).watchId);
    }
    expect(ids).toEqual([1n, 0n, 2n, huge, -5n]);
    expect(await stream.create({ watchId: 2n })).toMatchObject(
      refusal("mvcc: duplicate watch ID provided on the WatchStream"),
    );
  });

  test("an empty range or a negative revision is created and cancelled in one answer", async () => {
    const stream = new Watching(group);
    for (const end of ["a", "b"]) {
      expect(await stream.create(keys("b", end))).toMatchObject(
        refusal("mvcc: watcher range is empty"),
      );
    }
    expect(await stream.create({ ...keys("b"), startRevision: -1n })).toMatchObject(
      refusal("etcdserver: mvcc: required revision has been compacted"),
    );
    const long = "b".repeat(2000);
    expect(await stream.create(keys(`${long}1`, `${long}2`))).toMatchObject({
      watchId: 0n,
      canceled: false,
    });
  });

  test("a cancelled watch says so and no more, its id is free, and an unknown id is ignored", async () => {
    const stream = new Watching(group);
    await stream.create({ ...keys("cancel"), watchId: 7n });
    stream.cancel(8n);
    stream.cancel(7n);
    expect(await stream.next()).toMatchObject({ watchId: 7n, canceled: true, created: false });
    await put("cancel");
    expect(await stream.create({ watchId: 7n })).toMatchObject({ watchId: 7n, created: true });
  });

  test("watches go on when the client has sent its last request, and end with the call", async () => {
    const count = (): number | undefined => group.store.status().watchCount;
    await vi.waitUntil(() => count() === 0, polling);
    const stream = new Watching(group);
    await stream.create(keys("half"));
    stream.call.end();
    for (const value of ["1", "2"]) {
      await put("half", value);
      expect(eventsOf(await stream.next())).toEqual([`half=${value}`]);
    }
    expect(count()).toBe(1);
    stream.call.cancel();
    await vi.waitUntil(() => count() === 0, polling);
  });

  test("one stream carries many watches", async () => {
    const stream = new Watching(group);
    const ids = Array.from({ length: sized(100, 2000) }, (_, at) => BigInt(at));
    for (const _ of ids) stream.ask(keys("many"));
    for (const id of ids) expect((await stream.next()).watchId).toBe(id);
    await put("many");
    stream.askProgress();
    const told = new Set<bigint>();
    for (const _ of ids) told.add((await stream.next()).watchId);
    expect(told).toEqual(new Set(ids));
    expect((await stream.next()).watchId).toBe(-1n);
  });
});

describe("events", () => {
  test("a delete has only its key and revision, and the previous value if that is asked for", async () => {
    const stream = new Watching(group);
    await stream.create({ ...keys("gone"), prevKv: true });
    await put("gone", "was");
    expect((await stream.next()).events[0]?.prevKv).toBeUndefined();
    const modRevision = revisionOf(await kv.deleteRange(keys("gone")));
    const [event] = (await stream.next()).events;
    const blank = { createRevision: 0n, version: 0n, lease: 0n, value: bytes("") };
    expect(event).toMatchObject({ type: 1, kv: { key: bytes("gone"), modRevision, ...blank } });
    expect(shown(event?.prevKv)).toBe("gone=was");
  });

  test("filters leave out puts, deletes or both, and no response is empty for it", async () => {
    const startRevision = await put("filter", "1");
    await kv.deleteRange(keys("filter"));
    for (const [filters, expected] of [
      [[Filter.NOPUT], [["-filter"]]],
      [[Filter.NODELETE, 9], [["filter=1"]]],
      [[Filter.NOPUT, Filter.NODELETE], []],
    ] as [Filter[], string[][]][]) {
      const stream = new Watching(group);
      await stream.create({ ...keys("filter"), startRevision, filters });
      expect((await stream.untilProgress()).map(eventsOf)).toEqual(expected);
    }
  });

  test("a watch of a future revision has nothing earlier", async () => {
    const stream = new Watching(group);
    await stream.create({ ...keys("future"), startRevision: huge });
    await stream.create({ ...keys("future"), startRevision: (await put("future", "0")) + 2n });
    for (const value of ["1", "2"]) await put("future", value);
    expect(eventsOf(await stream.next())).toEqual(["future=2"]);
  });

  test("a watch from before the compacted revision is cancelled; one from it has its deletes", async () => {
    await put("compact");
    const revision = revisionOf(await kv.deleteRange(keys("compact")));
    await kv.compact({ revision });
    const stream = new Watching(group);
    const created = await stream.create({ ...keys("compact"), startRevision: revision - 1n });
    expect(created).toMatchObject({ watchId: 0n, created: true, canceled: false });
    expect(await stream.next()).toMatchObject({
      watchId: 0n,
      canceled: true,
      compactRevision: revision,
    });
    await stream.create({ ...keys("compact"), startRevision: revision });
    expect((await stream.untilProgress()).map(eventsOf)).toEqual([["-compact"]]);
    stream.cancel(0n);
    expect(await stream.next()).toMatchObject({ watchId: 0n, canceled: true, compactRevision: 0n });
  });

  test("events have previous values only after the compacted revision", async () => {
    await put("edge", "1");
    const revision = await put("edge", "2");
    await put("edge", "3");
    await kv.compact({ revision });
    const stream = new Watching(group);
    await stream.create({ ...keys("edge"), startRevision: revision, prevKv: true });
    const { events } = await stream.next();
    expect(events.map(({ prevKv }) => shown(prevKv))).toEqual([undefined, "edge=2"]);
  });

  test("a revision is in one response, or in fragments, and each header is one to resume after", async () => {
    const value = "v".repeat(30_000);
    const startRevision = await put("big/0", value);
    for (const key of "1234") await put(`big/${key}`, value);
    await kv.deleteRange(within("big"));
    await put("big/last");
    const shapes = async (fragment: boolean): Promise<string[]> => {
      const stream = new Watching(group);
      await stream.create({ ...within("big"), startRevision, prevKv: true, fragment });
      return (await stream.untilProgress()).map((response) => {
        const revisions = response.events.map(
          ({ kv: entry }) => (entry?.modRevision ?? 0n) - startRevision,
        );
        expect(revisionOf(response) - startRevision).toBe(revisions.at(-1));
        return revisions.join("") + (response.fragment ? "…" : "");
      });
    };
    expect(await shapes(false)).toEqual(["012", "34", "55555", "6"]);
    expect(await shapes(true)).toEqual(["012", "34", "555…", "556"]);
  });
});

describe("a slow reader", () => {
  test("holds up nobody, and then has all events before it is told of progress", async () => {
    const [slow, quick] = [new Watching(group), new Watching(group)];
    const ids = [1n, 2n, 3n, 4n];
    for (const watchId of ids) {
      await slow.create({ ...keys("slow"), watchId, progressNotify: true });
    }
    await quick.create(keys("slow"));
    const revisions: bigint[] = [];
    for (let count = 0; count < 10; count++) {
      revisions.push(await put("slow", "v".repeat(60_000)));
      expect(revisionOf(await quick.next())).toBe(revisions.at(-1));
    }
    const responses = await slow.untilProgress();
    for (const id of ids) {
      const own = responses.filter(({ watchId }) => watchId === id);
      expect(own.flatMap(({ events }) => events.map((event) => event.kv?.modRevision))).toEqual(
        revisions,
      );
      const headers = own.map((response) => Number(revisionOf(response)));
      expect(headers).toEqual(headers.toSorted((one, other) => one - other));
    }
  });
});

describe("progress", () => {
  test("a request is answered for the whole stream, after all events up to its revision", async () => {
    const startRevision = await put("asked/a");
    await put("asked/b");
    const revision = await put("elsewhere");
    const stream = new Watching(group);
    stream.ask({ ...keys("asked/a"), startRevision });
    stream.ask({ ...keys("asked/b"), startRevision });
    expect((await stream.untilProgress()).flatMap(eventsOf).toSorted()).toEqual([
      "asked/a=",
      "asked/b=",
    ]);
    stream.askProgress();
    expect(await stream.next()).toMatchObject({ watchId: -1n, events: [], header: { revision } });
  });

  test("there is none without a watch, or with one that starts after what the member has", async () => {
    const stream = new Watching(group);
    const startRevision = (await put("ahead")) + 1n;
    for (const _ of [1, 2]) {
      stream.askProgress();
      expect(await stream.create({ startRevision, progressNotify: true })).toMatchObject({
        created: true,
      });
    }
  });

  test("a quiet watch that asks for it is told the revision again and again", async () => {
    const stream = new Watching(group);
    await stream.create(keys("quiet"));
    const { watchId } = await stream.create({ ...keys("quiet"), progressNotify: true });
    const revision = await put("elsewhere");
    for (let count = 0; count < 2;) {
      const response = await stream.next();
      expect(response).toMatchObject({ watchId, events: [], created: false, canceled: false });
      if (revisionOf(response) === revision) count += 1;
    }
  });

  longTest(
    "under load it is neither ahead of an event to come, nor behind one that was sent",
    async () => {
      const stream = new Watching(group);
      const first = revisionOf(await stream.create({ ...within("load"), progressNotify: true }));
      const writer = async (): Promise<void> => {
        for (let count = 0; count < 25; count++) {
          await put("load/key");
          stream.askProgress();
        }
      };
      await Promise.all([writer(), writer(), writer(), writer()]);
      let seen = first;
      for (let told = first; told < first + 100n;) {
        const response = await stream.next();
        for (const { kv: entry } of response.events) expect(entry?.modRevision).toBe(++seen);
        expect(revisionOf(response)).toBe(seen);
        if (response.events.length === 0) told = seen;
      }
    },
  );
});
