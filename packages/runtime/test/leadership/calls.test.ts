import { expect, test } from "vitest";
import { Watched } from "../cluster.ts";
import { ledWithLatency } from "../led.ts";

test("transferLeadership resolves with who leads then", async () => {
  const { group, old } = await ledWithLatency(3);
  const [first, second] = group.others(old);
  const same = new Watched(old.replica.transferLeadership(old.id, { timeoutMs: 1000 }));
  await group.until(() => same.isSettled);
  expect(same.value).toBe(old.id);
  const moved = new Watched(old.replica.transferLeadership(second?.id, { timeoutMs: 1000 }));
  await group.until(() => moved.isSettled);
  expect(moved.value).toBe(second?.id);
  expect(first?.raft.leader).toBe(second?.id);
});

test("transferLeadership to anybody needs no id", async () => {
  const { group, old } = await ledWithLatency(3);
  const moved = new Watched(old.replica.transferLeadership(undefined, { timeoutMs: 1000 }));
  await group.until(() => moved.isSettled);
  expect(moved.value).toBe(group.leader.id);
  expect(group.leader).not.toBe(old);
});

test.each([0, -1, 1.5, Number.NaN])("transferLeadership refuses the id %d", async (id) => {
  const { group } = await ledWithLatency(1);
  const moved = new Watched(group.leader.replica.transferLeadership(id, { timeoutMs: 1000 }));
  await group.until(() => moved.isSettled);
  expect(moved.code).toBe("invalid_argument");
});

test("transferLeadership tells why nobody took over, or that the time was too short to know", async () => {
  const { group, old } = await ledWithLatency(3);
  group.links.loses = ({ kind }) => kind === "timeout-now";
  const unknown = new Watched(old.replica.transferLeadership(undefined, { timeoutMs: 300 }));
  await group.until(() => unknown.isSettled);
  expect(unknown.code).toBe("deadline_exceeded");
  expect(unknown.error.outcome).toBe("unknown");
  await group.until(() => group.leader.raft.status().transferTarget === 0);
  const failed = new Watched(old.replica.transferLeadership(undefined, { timeoutMs: 5000 }));
  await group.until(() => failed.isSettled);
  expect(failed.code).toBe("transfer_failed");
  expect(old.replica.status().pending.calls).toBe(0);
});

test("transferLeadership refuses a node that is no voter", async () => {
  const { group } = await ledWithLatency(3);
  const moved = new Watched(group.leader.replica.transferLeadership(9, { timeoutMs: 1000 }));
  await group.until(() => moved.isSettled);
  expect(moved.code).toBe("invalid_argument");
});
