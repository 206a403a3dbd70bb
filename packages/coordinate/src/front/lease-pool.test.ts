import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { scripted, written } from "../../test/scripted-store.ts";
import { Connection } from "./connection.ts";
import { LeasePool, SharedLease } from "./lease-pool.ts";

const { signal } = new AbortController();

/** No renewal is answered, so each lease is lost before its time to live is over. */
function pooled(idleMs: number) {
  const world = scripted();
  const connection = new Connection(world.raw, world.platform);
  const pool = new LeasePool(connection, (lease) => new SharedLease(world.clock, lease, idleMs));
  return { connection, pool, ...world };
}

test("callers with the same key share a lease, until it is lost", async () => {
  const { pool, raw, pass } = pooled(0);
  raw.grant.mockRejectedValueOnce(new RaftError("busy", "try again"));
  await expect(pool.get(1000, signal)).rejects.toMatchObject({ code: "busy" });
  const [first, second] = await Promise.all([pool.get(1000, signal), pool.get(1000, signal)]);
  expect(second).toBe(first);
  expect(await pool.get(2000, signal)).not.toBe(first);
  expect(await pool.get(1000, signal, "apart")).not.toBe(first);
  await pass(1000);
  expect((await pool.get(1000, signal)).lease.signal.aborted).toBe(false);
});

test("a lease leaves the pool at whichever moment of its arrival the process is suspended", async () => {
  for (let suspendedAt = 1, isReached = true; isReached; suspendedAt++) {
    const { pool, raw, clock } = pooled(0);
    raw.renew.mockResolvedValue(1000);
    let readCount = 0;
    vi.spyOn(clock, "wall").mockImplementation(() => (readCount++ < suspendedAt ? 0 : 1000));
    const first = await pool.get(1000, signal);
    isReached = readCount > suspendedAt;
    const isLost = first.lease.signal.aborted;
    const isReplaced = (await pool.get(1000, signal)) !== first;
    expect(isReplaced, `suspended after ${suspendedAt} readings of the clock`).toBe(isLost);
  }
});

test("a lease is revoked when it has had no user for its idle time", async () => {
  const { pool, raw, pass } = pooled(100);
  const shared = await pool.get(10_000, signal);
  const release = shared.use({});
  await pass(200);
  release();
  await pass(90);
  expect(raw.revoke).not.toHaveBeenCalled();
  await pass(10);
  expect(raw.revoke).toHaveBeenCalledOnce();
});

test.each([
  { idleMs: 0, revokeCount: 1 },
  { idleMs: 100, revokeCount: 0 },
])("a lost lease is not revoked under a user: %o", async ({ idleMs, revokeCount }) => {
  const { pool, raw, pass } = pooled(idleMs);
  const shared = await pool.get(1000, signal);
  const [releaseFirst, releaseLast] = [shared.use({}), shared.use({})];
  releaseFirst();
  await pass(1000);
  expect(shared.lease.signal.aborted).toBe(true);
  expect(raw.revoke).not.toHaveBeenCalled();
  releaseLast();
  await pass(200);
  expect(raw.revoke).toHaveBeenCalledTimes(revokeCount);
});

test("leases outlast the closing of their store, and revokeAll waits for a late grant", async () => {
  const { connection, pool, raw, pass, after } = pooled(0);
  await pool.get(1000, signal);
  await connection.close();
  expect(raw.revoke).not.toHaveBeenCalled();
  raw.grant.mockImplementationOnce(() => after(50, written));
  await Promise.all([pool.get(2000, signal), pool.revokeAll(), pass(50)]);
  expect(raw.revoke).toHaveBeenCalledTimes(2);
});
