// @module-tag long
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { WatchCreateRequest_FilterType as Filter, KV, Lease } from "../src/proto/rpc_pb.ts";
import { type Client, text } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { huge, keys, outcomeOf, pair, revisionOf, tiny, within } from "./shorthand.ts";
import { eventsOf, Watching } from "./watching.ts";

let group: Group;
let kv: Client<typeof KV>;
let leases: Client<typeof Lease>;
beforeAll(async () => {
  group = await startGroup(1, { server: { limits: { electionMs: 500 } } });
  kv = group.client(KV);
  leases = group.client(Lease);
});
afterAll(() => group.close());

const grant = async (TTL = 600n): Promise<bigint> => (await leases.leaseGrant({ TTL })).ID;
const keysOf = async (ID: bigint): Promise<string[]> =>
  (await leases.leaseTimeToLive({ ID, keys: true })).keys.map(text);

describe("granting", () => {
  test("the server draws a positive id, or takes any of 64 bits once, and no revision", async () => {
    const revision = revisionOf(await kv.range(keys("k")));
    const drawn = await Promise.all(Array.from({ length: 20 }, () => grant()));
    expect(drawn.filter((id) => id <= 0n)).toEqual([]);
    for (const ID of [huge, tiny, -1n]) {
      expect(await leases.leaseGrant({ ID, TTL: 600n })).toMatchObject({
        ID,
        TTL: 600n,
        header: { revision },
      });
      expect(await outcomeOf(leases.leaseGrant({ ID, TTL: 600n }))).toBe("9 lease already exists");
    }
    const listed = (await leases.leaseLeases()).leases.map(({ ID }) => ID);
    expect(new Set(listed)).toEqual(new Set([...drawn, huge, tiny, -1n]));
    await kv.put({ ...pair("k"), lease: tiny });
    expect((await kv.range(keys("k"))).kvs).toMatchObject([{ lease: tiny }]);
  });

  test("a lease lasts from one and a half election timeouts to nine billion seconds", async () => {
    for (const TTL of [tiny, 0n, 1n]) {
      expect(await leases.leaseGrant({ TTL })).toMatchObject({ TTL: 1n });
    }
    expect(await leases.leaseGrant({ TTL: 9_000_000_000n })).toMatchObject({ TTL: 9_000_000_000n });
    for (const TTL of [9_000_000_001n, huge]) {
      expect(await outcomeOf(grant(TTL))).toBe("11 too large lease TTL");
    }
  });
});

describe("keys", () => {
  test("a put without a lease detaches its key, unless it keeps the lease", async () => {
    const lease = await grant();
    for (const key of ["b", "c", "a"]) await kv.put({ ...pair(key), lease });
    await kv.put(pair("b"));
    await kv.put({ ...pair("c"), ignoreLease: true });
    expect(await keysOf(lease)).toEqual(["a", "c"]);
    const { TTL, ...rest } = await leases.leaseTimeToLive({ ID: lease });
    expect(rest).toMatchObject({ ID: lease, grantedTTL: 600n, keys: [] });
    expect(TTL > 0n && TTL < 600n).toBe(true);
  });

  test.each(["revoked", "expired"])(
    "those of a lease that is %s go in order, at one revision",
    async (how) => {
      const stream = new Watching(group);
      await stream.create({ ...within(how), filters: [Filter.NOPUT] });
      const [ID, lease] = [0xeen, "00000000000000ee"];
      const { raw } = group.store;
      // In one entry, so that the lease cannot run out before it has its keys.
      await Promise.all([
        raw.grant(lease, how === "revoked" ? 600_000 : 1),
        ...["b", "c", "a"].map((key) =>
          raw.write({ kind: "put", key: `${how}/${key}`, value: "", lease }),
        ),
      ]);
      if (how === "revoked") await leases.leaseRevoke({ ID });
      const response = await stream.next();
      expect(eventsOf(response)).toEqual(["a", "b", "c"].map((key) => `-${how}/${key}`));
      expect(new Set(response.events.map((event) => event.kv?.modRevision)).size).toBe(1);
      expect(await leases.leaseTimeToLive({ ID })).toMatchObject({ TTL: -1n });
    },
  );
});

describe("renewing", () => {
  test("a missing lease has 0 seconds when renewed, -1 when asked for, and cannot be revoked", async () => {
    const stream = leases.leaseKeepAlive();
    for (const ID of [0n, 404n]) {
      stream.send({ ID });
      expect(await stream.next()).toMatchObject({ ID, TTL: 0n });
      expect(await leases.leaseTimeToLive({ ID })).toMatchObject({ ID, TTL: -1n, grantedTTL: 0n });
      expect(await outcomeOf(leases.leaseRevoke({ ID }))).toBe("5 requested lease not found");
    }
    stream.end();
    expect(await outcomeOf(stream.next())).toBe("0 the stream has ended");
  });

  test("all renewals of a stream are answered in order, also after its last request", async () => {
    const lease = await grant(77n);
    const ids = Array.from({ length: sized(150, 3000) }, (_, at) =>
      at % 3 === 0 ? lease : BigInt(at % 3) - 1n,
    );
    const stream = leases.leaseKeepAlive();
    for (const ID of ids) stream.send({ ID });
    stream.end();
    const answers: bigint[][] = [];
    for await (const { ID, TTL } of stream) answers.push([ID, TTL]);
    expect(answers).toEqual(ids.map((id) => [id, id === lease ? 77n : 0n]));
  });
});
