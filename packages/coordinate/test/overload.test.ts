import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { copyOf, Packer, Unpacker } from "../src/link/packing.ts";
import { Group } from "./linked-group.ts";

const large = "x".repeat(300_000);

/** A store with so many unanswered writes that further ones wait on the application's side. */
async function filled() {
  const [group, linked] = await Group.of(1);
  const resume = linked.pair.toApplication.stall();
  void Promise.allSettled([1, 2, 3, 4, 5, 6].map((at) => linked.store.put(`large${at}`, large)));
  await group.run(50);
  void Promise.allSettled([linked.store.put("soon", 1)]);
  await group.run(300);
  const valueOf = async (key: string) =>
    (await group.done(linked.far.member.range({ key }))).entries[0]?.value;
  return { group, linked, store: linked.store, resume, valueOf };
}

test("a burst crosses whole, and later writes wait in order, with copies of their arguments", async () => {
  const { group, store, resume, valueOf } = await filled();
  expect(await valueOf("soon")).toBeDefined();
  const value = Uint8Array.of(0x32);
  const writes = [store.put("a", 1), store.raw.write({ kind: "put", key: "a", value })];
  value[0] = 0x33;
  await group.run(100);
  expect(await valueOf("a")).toBeUndefined();
  resume();
  await group.done(Promise.all(writes));
  expect((await group.done(store.get("a")))?.value).toBe(2);
});

test("a write that has waited too long never reaches the member", async () => {
  const { group, store, resume, valueOf } = await filled();
  const refusal = { code: "unavailable", outcome: "not-applied" };
  await expect(group.done(store.put("a", 1, { timeoutMs: 1000 }))).rejects.toMatchObject(refusal);
  resume();
  await group.run(100);
  expect(await valueOf("a")).toBeUndefined();
});

test("an application that exits sends the writes that wait", async () => {
  const { group, linked, store, valueOf } = await filled();
  void store.put("a", 1);
  await group.run(4000);
  await group.exit(linked, "work");
  expect(await valueOf("a")).toBeDefined();
});

test("the member refuses the rest of a burst that reaches it with little time left", async () => {
  const [group, { store, pair }] = await Group.of(1);
  const resume = pair.toMember.stall();
  const puts = Promise.allSettled(Array.from({ length: 1100 }, () => store.put("a", 1)));
  await group.run(4000);
  resume();
  const ends = await group.done(puts);
  expect([ends[0], ends.at(-1)]).toMatchObject([
    { status: "fulfilled" },
    { reason: { code: "busy" } },
  ]);
});

test("a release that is refused fails no call, and is repeated with more time", async () => {
  const [group, { store }] = await Group.of(1);
  const write = vi.spyOn(store.raw, "write");
  const work = () => void write.mockRejectedValueOnce(new RaftError("busy", "not now"));
  await group.done(store.withLock("a", work));
  expect(write.mock.lastCall).toMatchObject([{ kind: "delete" }, { timeoutMs: 30_000 }]);
  expect(await group.done(store.tryLock("a"))).toBeDefined();
});

test("a release waits for the writes before it", async () => {
  const [group, { store }] = await Group.of(1);
  const lock = await group.done(store.lock("a"));
  const write = vi.spyOn(store.raw, "write");
  const ends: ((error: Error) => void)[] = [];
  const hang = () => new Promise<never>((_, reject) => ends.push(reject));
  write.mockImplementationOnce(hang).mockImplementationOnce(hang);
  void Promise.allSettled([store.put("before", 1), lock.release(), store.put("after", 1)]);
  await group.run(2000);
  expect(write).toHaveBeenCalledTimes(2);
  ends[0]?.(new RaftError("busy", "not now"));
  await group.run(100);
  expect(await group.done(store.tryLock("a"))).toBeDefined();
});

test("a store closes without revoking its locks ahead of a write", async () => {
  const [group, { store }] = await Group.of(1);
  await group.done(store.lock("a"));
  const { raw } = store;
  const revoke = vi.spyOn(raw, "revoke");
  vi.spyOn(raw, "write").mockReturnValueOnce(new Promise(() => {}));
  void store.put("before", 1);
  await group.done(store.close());
  expect(revoke).not.toHaveBeenCalled();
});

test("an error that many calls share crosses once", () => {
  const [busy, closed] = [new RaftError("busy", "a"), new RaftError("closed", "b")];
  const [first, second, third] = copyOf([busy, busy, closed]);
  expect(second).toBe(first);
  expect(third?.code).toBe("closed");
  const circle: unknown[] = [];
  circle.push(circle);
  const packer = new Packer();
  expect(() => packer.add([busy, circle])).toThrow("contains itself");
  packer.add([busy]);
  expect(new Unpacker(packer.finish()).next()).toMatchObject({ code: "busy" });
});
