import type { MessageInitShape } from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import {
  KV,
  RangeRequest_SortOrder as Order,
  type RangeRequestSchema,
  RangeRequest_SortTarget as By,
} from "../src/proto/rpc_pb.ts";
import { bytes, type Client, text } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { huge, keys, outcomeOf, pair, revisionOf, shown, step, tiny, within } from "./shorthand.ts";

type Read = MessageInitShape<typeof RangeRequestSchema>;

const compacted = "11 mvcc: required revision has been compacted";
const future = "11 mvcc: required revision is a future revision";

let group: Group;
let kv: Client<typeof KV>;
beforeAll(async () => {
  group = await startGroup();
  kv = group.client(KV);
});
afterAll(() => group.close());

const put = async (key: string, value = ""): Promise<bigint> =>
  revisionOf(await kv.put(pair(key, value)));
const found = async (request: Read): Promise<string> =>
  (await kv.range(request)).kvs.map(({ key }) => text(key)).join(" ");

describe("a new store", () => {
  test("is at revision 1, has nothing to compact, and its first write makes 2", async () => {
    expect(revisionOf(await kv.range(keys("first")))).toBe(1n);
    expect(await outcomeOf(kv.compact({ revision: 0n }))).toBe("ok");
    expect(await put("first")).toBe(2n);
  });
});

describe("revisions", () => {
  test("all changes of a transaction share one, and a call that changes nothing takes none", async () => {
    const before = await put("share/a");
    const success = [step.put(pair("share/b")), step.put(pair("share/c"))];
    expect(revisionOf(await kv.txn({ success }))).toBe(before + 1n);
    const { kvs } = await kv.range(within("share"));
    expect(kvs.map(({ modRevision }) => modRevision - before)).toEqual([0n, 1n, 1n]);
    expect(revisionOf(await kv.deleteRange(keys("share/none")))).toBe(before + 1n);
    expect(revisionOf(await kv.txn({ success: [step.delete(keys("share/none"))] }))).toBe(
      before + 1n,
    );
  });

  test("a key that was deleted begins again with its version and its creation", async () => {
    const createRevision = await put("again");
    await put("again");
    expect((await kv.range(keys("again"))).kvs).toMatchObject([{ version: 2n, createRevision }]);
    await kv.deleteRange(keys("again"));
    const anew = await put("again");
    expect((await kv.range(keys("again"))).kvs).toMatchObject([
      { version: 1n, createRevision: anew },
    ]);
  });

  test("a header names the group, the member, a term, and the present even for an older read", async () => {
    const revision = await put("header", "old");
    await put("header", "new");
    const { header, kvs } = await kv.range({ ...keys("header"), revision });
    expect(kvs.map(shown)).toEqual(["header=old"]);
    expect(header?.revision).toBe(revision + 1n);
    expect([header?.clusterId, header?.memberId, header?.raftTerm]).not.toContain(0n);
  });
});

describe("ranges", () => {
  beforeAll(async () => {
    for (const [key, value] of ["b2", "c3", "a1", "b4", "b0", "c5"]) await put(`r/${key}`, value);
  });

  test("keys are in the order of their bytes, which is not that of UTF-16", async () => {
    for (const key of ["\u{1f600}", "\uff5e", "z", "\0"]) await put(`order/${key}`);
    await kv.put({ key: Uint8Array.of(...bytes("order/"), 0xff) });
    expect(await found(within("order"))).toBe(
      "order/\0 order/z order/\uff5e order/\u{1f600} order/\ufffd",
    );
  });

  test("an end of one zero byte is none, and an end that is not after the key leaves nothing", async () => {
    for (const key of ["\0", "~1", "~2"]) await put(key);
    expect(await found(keys("~2", "\0"))).toBe("~2");
    expect(await found(keys("\0", "\0"))).toMatch(/^\0 .* r\/a .* ~2$/);
    expect(await found(keys("r/a", "r/c"))).toBe("r/a r/b");
    expect(await found(keys("r/b", "r/b"))).toBe("");
    expect(await kv.range(keys("r/c", "r/a"))).toMatchObject({ kvs: [], count: 0n });
  });

  test("the count is of the whole range, and there is more only if the limit has cut", async () => {
    const { kvs } = await kv.range(keys("r/a"));
    const a = kvs[0]?.modRevision ?? 0n;
    const cases: [Read, string, boolean][] = [
      [{ limit: 2n }, "r/a r/b", true],
      [{ limit: 3n }, "r/a r/b r/c", false],
      [{ minModRevision: a + 1n }, "r/b r/c", false],
      [{ maxModRevision: a, limit: 1n }, "r/a", false],
      [{ minCreateRevision: a }, "r/a", false],
      [{ maxCreateRevision: a - 1n, limit: 1n }, "r/b", true],
      [{ countOnly: true, limit: 1n }, "", false],
    ];
    for (const [fields, expected, more] of cases) {
      const request = { ...within("r"), ...fields } as Read;
      expect(await found(request)).toBe(expected);
      expect(await kv.range(request)).toMatchObject({ count: 3n, more });
    }
  });

  test("keys are sorted by any target, ascending unless told otherwise, before the limit cuts", async () => {
    const ascending = {
      KEY: "a b c",
      VERSION: "a c b",
      CREATE: "b c a",
      MOD: "a b c",
      VALUE: "b a c",
    };
    for (const [name, sortTarget] of Object.entries(By)) {
      const expected = ascending[name as keyof typeof By].split(" ").map((key) => `r/${key}`);
      const request = { ...within("r"), sortTarget, keysOnly: true };
      expect(await found(request)).toBe(expected.join(" "));
      expect(await found({ ...request, sortOrder: Order.ASCEND, limit: 1n })).toBe(expected[0]);
      expect(await found({ ...request, sortOrder: Order.DESCEND })).toBe(
        expected.toReversed().join(" "),
      );
    }
    expect((await kv.range({ ...keys("r/a"), keysOnly: true })).kvs.map(shown)).toEqual(["r/a="]);
  });

  test("an unknown order or target is refused, after an empty key", async () => {
    for (const odd of [
      { sortOrder: 3 },
      { sortTarget: 5 },
      { sortOrder: -1 },
      { sortTarget: -1 },
    ]) {
      expect(await outcomeOf(kv.range({ ...keys("r"), ...odd } as Read))).toBe(
        "3 invalid sort option",
      );
      expect(await outcomeOf(kv.range(odd as Read))).toBe("3 key is not provided");
    }
  });

  test("negative and huge numbers mean what they mean to etcd", async () => {
    const all = "r/a r/b r/c";
    for (const [name, ifTiny, ifHuge] of [
      ["limit", all, all],
      ["minModRevision", all, ""],
      ["maxModRevision", "", all],
      ["minCreateRevision", all, ""],
      ["maxCreateRevision", "", all],
    ] as const) {
      expect(await found({ ...within("r"), [name]: tiny })).toBe(ifTiny);
      expect(await found({ ...within("r"), [name]: huge })).toBe(ifHuge);
    }
    expect(await found({ ...within("r"), revision: tiny })).toBe(all);
    expect(await outcomeOf(kv.range({ ...within("r"), revision: huge }))).toBe(future);
  });

  test("a key that is too long to be put is not found, and bounds a range like any other", async () => {
    const longest = "long/".padEnd(1024, "k");
    const longer = longest.padEnd(5000, "k");
    await put(longest);
    expect(await outcomeOf(put(`${longest}k`))).toMatch(/^3 key is too long: it has 1025 bytes/);
    for (const key of [`${longest}k`, longer]) {
      expect(await found(keys(key))).toBe("");
      expect(await found(keys(key, "long0"))).toBe("");
      expect(await found(keys("long/", key))).toBe(longest);
      expect(await kv.deleteRange(keys(key))).toMatchObject({ deleted: 0n });
      expect(await kv.txn({ compare: [keys(key)] })).toMatchObject({ succeeded: true });
    }
  });
});

describe("puts and deletes", () => {
  test("they return what was there, if they are asked to", async () => {
    expect((await kv.put({ ...pair("was/a", "1"), prevKv: true })).prevKv).toBeUndefined();
    expect(shown((await kv.put({ ...pair("was/a", "2"), prevKv: true })).prevKv)).toBe("was/a=1");
    expect((await kv.put(pair("was/a", "3"))).prevKv).toBeUndefined();
    for (const key of ["was/b", "was/c"]) await put(key, "4");
    expect(await kv.deleteRange(keys("was/c"))).toMatchObject({ deleted: 1n, prevKvs: [] });
    const { deleted, prevKvs } = await kv.deleteRange({ ...within("was"), prevKv: true });
    expect([deleted, ...prevKvs.map(shown)]).toEqual([2n, "was/a=3", "was/b=4"]);
  });

  test("a put can keep the value of a key that exists", async () => {
    await put("keep", "this");
    await kv.put({ ...pair("keep"), ignoreValue: true });
    expect((await kv.range(keys("keep"))).kvs).toMatchObject([
      { value: bytes("this"), version: 2n },
    ]);
  });

  test("their problems are named in etcd's words and order", async () => {
    const outcomes = [
      kv.deleteRange(keys("", "z")),
      kv.put({ ...pair("", "v"), ignoreValue: true }),
      kv.put({ ...pair("absent", "v"), ignoreValue: true, ignoreLease: true, lease: 1n }),
      kv.put({ ...pair("absent"), ignoreLease: true, lease: 1n }),
      kv.put({ ...pair("absent"), ignoreValue: true, lease: 1n }),
      kv.txn({ success: [step.put({ ...pair("absent"), ignoreValue: true, lease: 1n })] }),
      kv.put({ ...pair("absent"), ignoreLease: true }),
    ];
    expect(await Promise.all(outcomes.map(outcomeOf))).toEqual([
      "3 key is not provided",
      "3 key is not provided",
      "3 value is provided",
      "3 lease is provided",
      "5 requested lease not found",
      "3 key not found",
      "3 key not found",
    ]);
  });

  longTest(
    "a request that writes has up to 1.5 MiB, and one that reads may have more",
    async () => {
      const of = (length: number) => ({ key: bytes("large"), value: new Uint8Array(length) });
      const limit = 1.5 * 1024 * 1024;
      expect(await outcomeOf(kv.put(of(limit - 32)))).toBe("ok");
      expect(await outcomeOf(kv.put(of(limit - 16)))).toBe("3 request is too large");
      const success = [step.put(of(limit / 2))];
      expect(await outcomeOf(kv.txn({ success, failure: success }))).toBe("3 request is too large");
      const range = { key: of(limit).value };
      expect(await outcomeOf(kv.deleteRange(range))).toBe("3 request is too large");
      expect(await outcomeOf(kv.txn({ success: [step.get(range)] }))).toBe("ok");
    },
  );
});

describe("compaction", () => {
  test("takes no revision, and leaves its own readable with the newest keys up to it", async () => {
    await put("old/kept", "1");
    await put("old/kept", "2");
    await put("old/gone");
    const revision = revisionOf(await kv.deleteRange(keys("old/gone")));
    await put("old/kept", "3");
    expect(revisionOf(await kv.compact({ revision, physical: true }))).toBe(revision + 1n);
    expect((await kv.range({ ...within("old"), revision })).kvs.map(shown)).toEqual(["old/kept=2"]);
    expect(await outcomeOf(kv.range({ ...within("old"), revision: revision - 1n }))).toBe(
      compacted,
    );
    expect(await outcomeOf(kv.range({ ...within("old"), revision: revision + 2n }))).toBe(future);
  });

  test("is refused up to the compacted revision, and beyond the current one", async () => {
    const now = await put("old/more");
    await kv.compact({ revision: now });
    for (const revision of [tiny, 0n, now - 1n, now]) {
      expect(await outcomeOf(kv.compact({ revision }))).toBe(compacted);
    }
    for (const revision of [now + 1n, huge]) {
      expect(await outcomeOf(kv.compact({ revision }))).toBe(future);
    }
  });
});
