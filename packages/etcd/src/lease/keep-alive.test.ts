import { setImmediate as nextIteration } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import type { Call } from "../api/call.ts";
import type { EtcdNode } from "../api/node.ts";
import { type LeaseKeepAliveRequest, LeaseKeepAliveRequestSchema } from "../proto/rpc_pb.ts";
import { keepAlive, secondsOf } from "./keep-alive.ts";

/** A stream that asks for `count` leases and stays open, over a store that answers when it is told to. */
function renewing(count: number) {
  const asked: { resolve(ttlMs: number): void; reject(error: Error): void }[] = [];
  const answers: bigint[][] = [];
  const renew = () => new Promise((resolve, reject) => asked.push({ resolve, reject }));
  const node = { header: () => ({}), options: () => ({}), enter: () => ({ renew }) };
  async function* requests(): AsyncGenerator<LeaseKeepAliveRequest> {
    for (let ID = 1n; ID <= count; ID++) yield create(LeaseKeepAliveRequestSchema, { ID });
    await new Promise(() => {});
  }
  const call = { include: (work: Promise<unknown>) => work.catch(() => {}) };
  const ended = keepAlive(node as unknown as EtcdNode, requests(), call as unknown as Call, {
    send: async ({ ID, TTL }) => void answers.push([ID, TTL]),
  });
  return { asked, answers, ended };
}

test("keepAlive has up to 1024 renewals under way, and reads on when they are answered", async () => {
  const { asked, answers } = renewing(1500);
  await nextIteration();
  expect(asked).toHaveLength(1024);
  for (const renewal of asked) renewal.resolve(1000);
  await nextIteration();
  expect([answers.length, asked.length]).toEqual([1024, 1500]);
});

test("keepAlive answers in order up to a renewal that fails, and then ends at once", async () => {
  const { asked, answers, ended } = renewing(4);
  await nextIteration();
  asked[3]?.resolve(4000);
  asked[2]?.reject(new Error("no leader"));
  asked[1]?.resolve(2000);
  await nextIteration();
  asked[0]?.resolve(0);
  await expect(ended).rejects.toThrow("no leader");
  expect(answers).toEqual([
    [1n, 0n],
    [2n, 2n],
  ]);
});

test("secondsOf rounds down, but never says that a lease is over which is not", () => {
  expect([0, 1, 1999, 2000].map(secondsOf)).toEqual([0n, 1n, 1n, 2n]);
});
