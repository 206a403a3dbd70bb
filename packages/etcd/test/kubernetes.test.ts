import { setImmediate as nextIteration } from "node:timers/promises";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, onTestFinished, test } from "vitest";
import { Members } from "../../store/test/members.ts";
import { KV } from "../src/proto/rpc_pb.ts";
import { createEtcdServer } from "../src/server.ts";
import { bytes, Connection } from "./client.ts";
import { keys, outcomeOf, pair, revisionOf, step } from "./shorthand.ts";

// Kubernetes' own test gives a round 100 ms of real time, from the moment that a member is ready.
test("a round of Kubernetes' compactor waits for no timer, and syncs once for each call", async () => {
  const members = new Members(new ManualClock(), [1]);
  const { store, replica, disk } = await members.start(1);
  onTestFinished(() => members.done(store.close()));
  const server = await createEtcdServer({ store: { raw: store, replica }, listen: "127.0.0.1:0" });
  onTestFinished(() => server.close());
  await members.done(server.ready);
  const connection = new Connection(server.urls[0] ?? "");
  onTestFinished(() => connection.close());
  const kv = connection.client(KV);

  let syncCount = 0;
  disk.intercept = ({ kind }) => void (syncCount += Number(kind.startsWith("sync")));
  /** Settles `call` while the clock stands still. */
  async function timeless<Answer>(call: Promise<Answer>): Promise<Answer> {
    const settled = Promise.allSettled([call]);
    do members.clock.runDeferred();
    while ((await Promise.race([settled, nextIteration()])) === undefined);
    return call;
  }
  const readAt = (revision: bigint): Promise<string> =>
    timeless(outcomeOf(kv.range({ ...keys("object"), revision })));

  let noted = 0n;
  for (let version = 0n; version < 4n; version++) {
    const before = syncCount;
    const claim = await timeless(
      kv.txn({
        compare: [{ key: bytes("compactor"), targetUnion: { case: "version", value: version } }],
        success: [step.put(pair("compactor", String(noted)))],
        failure: [step.get(keys("compactor"))],
      }),
    );
    expect([claim.succeeded, revisionOf(claim)]).toEqual([true, 2n * version + 2n]);
    if (noted > 0n) await timeless(kv.compact({ revision: noted }));
    expect(syncCount - before).toBe(noted > 0n ? 2 : 1);
    if (noted > 0n) {
      expect(await readAt(noted - 1n)).toBe("11 mvcc: required revision has been compacted");
      expect(await readAt(noted)).toBe("ok");
    }
    noted = revisionOf(claim);
    await timeless(kv.put(pair("object")));
  }
});
