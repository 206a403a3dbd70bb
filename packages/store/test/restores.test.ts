import { expect, test } from "vitest";
import { Members, type Running } from "./members.ts";

const lease = "00000000000000aa";

/** Makes a restore wait before it drops the old state, and again afterwards. Returns what ends each wait. */
function slowRestore({ store }: Running): (() => void)[] {
  const waits: (() => void)[] = [];
  const wait = (): Promise<void> => new Promise((resolve) => void waits.push(resolve));
  const { snapshots } = store.machine;
  const restore = snapshots.restore.bind(snapshots);
  async function* late(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    await wait();
    yield* chunks;
  }
  snapshots.restore = async (chunks) => {
    await wait();
    await restore(late(chunks));
  };
  return waits;
}

test("a leader that was elected before it restored a snapshot keeps a lease that it renews", async () => {
  const group = await Members.ready();
  const { leader } = group;
  const [behind, other] = group.followers;
  await group.done(leader.store.grant(lease, 3000));
  await group.done(leader.store.write({ kind: "put", key: "a", value: "", lease }));
  const waits = slowRestore(behind);
  group.hub.isolate(behind.id);
  for (let round = 0; round < 8; round++) {
    await group.done(leader.store.write({ kind: "put", key: "b", value: "" }));
    await group.done(leader.replica.snapshot());
    await group.run(1000);
    await group.done(leader.store.renew(lease));
  }
  group.hub.rejoin(behind.id);
  await group.until(() => waits.length === 1);
  // Only the one that is behind has what the other needs of its next leader.
  group.hub.isolate(other.id);
  await group.done(leader.store.write({ kind: "put", key: "b", value: "" }));
  group.hub.isolate(leader.id);
  group.hub.join(other.id, behind.id);
  await group.until(() => behind.replica.status().role === "leader");
  await group.run(100);
  waits[0]?.();
  await group.run(2000);
  const renewal = other.store.renew(lease);
  await group.run(1100);
  waits[1]?.();
  expect(await group.done(renewal)).toBe(3000);
  await group.run(1800);
  expect(other.store.status().leaseCount).toBe(1);
  await group.until(() => other.store.status().leaseCount === 0);
});
