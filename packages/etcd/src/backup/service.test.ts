// @module-tag long
import { createHash } from "node:crypto";
import { afterAll, expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { fastForward } from "../../../node/test/elections.ts";
import { sourceOf } from "../../test/backups.ts";
import { bytes } from "../../test/client.ts";
import { startGroup } from "../../test/group.ts";
import { Auth, KV, Maintenance } from "../proto/rpc_pb.ts";
import { readDatabase } from "./database.ts";
import { walkCountMax } from "./service.ts";

const group = await startGroup(sized(1, 3), { server: { auth: { bcryptCost: 4 } } });
afterAll(() => group.close());
const [kv, maintenance] = [group.client(KV), group.client(Maintenance)];
const put = (key: string, value = ""): Promise<unknown> =>
  kv.put({ key: bytes(key), value: bytes(value) });

/** The hashes of each member. */
function hashes(): Promise<unknown[]> {
  return Promise.all(
    group.members.map(async (member) => {
      const { hash } = await member.client(Maintenance).hash({});
      return [hash, (await member.client(Maintenance).hashKV({})).hash];
    }),
  );
}

test("hashKV names its revisions, and refuses those that cannot be read", async () => {
  // The CRC-32C of the name of etcd's bucket.
  const empty = { hash: 1_084_519_789, compactRevision: -1n, hashRevision: 1n };
  expect(await maintenance.hashKV({})).toMatchObject(empty);
  const success = ["z", "y"].map((key) => ({
    request: { case: "requestPut" as const, value: { key: bytes(key) } },
  }));
  await kv.txn({ success });
  await put("a");
  await put("a", "again");
  await kv.compact({ revision: 3n });
  expect(await maintenance.hashKV({ revision: 3n })).toMatchObject({
    header: { revision: 4n },
    compactRevision: 3n,
    hashRevision: 3n,
  });
  await expect(maintenance.hashKV({ revision: 2n })).rejects.toThrow("has been compacted");
  await expect(maintenance.hashKV({ revision: 5n })).rejects.toThrow("is a future revision");
});

longTest(
  "hash and hashKV are equal on all members, also on one that has started from a snapshot",
  async () => {
    const before = await hashes();
    await put("b");
    await hashes();
    await group.members[2]?.store.replica.snapshot();
    await group.restart(3);
    const [first, ...others] = await hashes();
    expect(others).toEqual([first, first]);
    expect(first).not.toEqual(before[0]);
  },
);

longTest(
  "snapshot sends the store as it was at first, and then the SHA-256, a few times at once",
  async () => {
    await Promise.all(
      Array.from({ length: 30 }, (_, at) => put(`long ${at}`, "v".repeat(100_000))),
    );
    const { header } = await kv.range({ key: bytes("any") });
    const streams = Array.from({ length: walkCountMax }, () => maintenance.snapshot({}));
    const beginnings = await Promise.all(streams.map((stream) => stream.next()));
    const beyond = maintenance.snapshot({}).next();
    await expect(beyond.then(() => "sent")).rejects.toThrow("too many requests");
    await put("later");
    const [kept, ...dropped] = streams;
    for (const stream of dropped) stream.cancel();
    const answers = [...beginnings.slice(0, 1), ...(kept ? await Array.fromAsync(kept) : [])];
    const file = Buffer.concat(answers.slice(0, -1).map(({ blob }) => blob));
    expect(Buffer.from(answers.at(-1)?.blob ?? [])).toEqual(
      createHash("sha256").update(file).digest(),
    );
    let left = file.length;
    for (const { blob, remainingBytes } of answers.slice(0, -1)) {
      expect(Number(remainingBytes)).toBe((left -= blob.length));
    }
    expect(await readDatabase(sourceOf(file))).toMatchObject({
      revision: Number(header?.revision),
    });
    const again = Array.from({ length: walkCountMax }, () => maintenance.snapshot({}));
    await Promise.all(again.map((stream) => stream.next()));
    for (const stream of again) stream.cancel();
  },
);

test("snapshot, hash and hashKV are for root only", async () => {
  const auth = group.client(Auth);
  for (const name of ["root", "ann"]) await auth.userAdd({ name, password: name });
  await auth.userGrantRole({ user: "root", role: "root" });
  await auth.authEnable({});
  const outcomesOf = async (name?: string): Promise<string[]> => {
    const login = name && (await auth.authenticate({ name, password: name }));
    const client = group.client(Maintenance, login ? { token: login.token } : {});
    const calls = [Array.fromAsync(client.snapshot({})), client.hash({}), client.hashKV({})];
    const settled = await Promise.allSettled(calls);
    return [...new Set(settled.map((one) => ("reason" in one ? String(one.reason) : "done")))];
  };
  expect(await outcomesOf()).toEqual([expect.stringContaining("user name is empty")]);
  expect(await outcomesOf("ann")).toEqual([expect.stringContaining("permission denied")]);
  expect(await outcomesOf("root")).toEqual(["done"]);
});

longTest("snapshot works without a majority", async () => {
  const { token } = await group.client(Auth).authenticate({ name: "root", password: "root" });
  for (const member of group.members.slice(1)) await member.stop();
  await fastForward("it has no leader", () => group.store.replica.status().leader === 0);
  const first = await group.client(Maintenance, { token }).snapshot({}).next();
  expect(first.remainingBytes).toBeGreaterThan(0n);
});
