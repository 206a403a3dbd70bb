import { fromJsonString, toJson } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { KV, TxnRequestSchema, TxnResponseSchema } from "../src/proto/rpc_pb.ts";
import { bytes, text } from "./client.ts";
import { type Group, startGroup } from "./group.ts";

const small = Array.from({ length: 2500 }, (_, at) => `s${10_000 + at}`);
const large = ["l1", "l2", "l3"];
const stored = new Set<unknown>([...small, ...large]);

let group: Group;
beforeAll(async () => {
  group = await startGroup();
  const put = (keys: readonly string[], value: string) => {
    const success = keys.map((key) => ({ kind: "put", key, value }) as const);
    return group.store.raw.write({ kind: "transaction", comparisons: [], success, failure: [] });
  };
  for (let at = 0; at < small.length; at += 125) await put(small.slice(at, at + 125), "v");
  for (const key of large) await put([key], "v".repeat(600_000));
});
afterAll(() => group.close());

/** What `read` gives, and the most keys that one iteration of the event loop has converted meanwhile. */
async function observed<Result>(read: () => Promise<Result>): Promise<[Result, number]> {
  const convert = vi.spyOn(Buffer, "from");
  let most = 0;
  let ticker = setImmediate(function tick() {
    most = Math.max(most, convert.mock.calls.filter(([key]) => stored.has(key)).length);
    convert.mockClear();
    ticker = setImmediate(tick);
  });
  try {
    return [await read(), most];
  } finally {
    clearImmediate(ticker);
    convert.mockRestore();
  }
}

test("many keys are answered over several turns, also for several calls at once", async () => {
  const read = () =>
    group.client(KV).range({ key: bytes("s"), rangeEnd: bytes("t"), limit: 2400n });
  const [answers, most] = await observed(() => Promise.all([read(), read()]));
  for (const { header, kvs, more, count } of answers) {
    expect(kvs.map(({ key }) => text(key))).toEqual(small.slice(0, 2400));
    expect([header?.revision, more, count]).toEqual([24n, true, 2500n]);
  }
  expect(most).toBe(1000);
});

longTest("so are large values, and as JSON", async () => {
  const body = JSON.stringify({ key: btoa("l"), range_end: btoa("m") });
  const [answer, most] = await observed(async (): Promise<unknown> => {
    return (await fetch(`${group.url}/v3/kv/range`, { method: "POST", body })).json();
  });
  const kvs = large.map((key) => ({ key: btoa(key), value: btoa("v".repeat(600_000)) }));
  expect(answer).toMatchObject({ header: { revision: "24" }, kvs, count: "3" });
  expect(most).toBe(1);
});

/** The small keys in short ranges, of which one is empty and two are nested; and then all at once. */
const spans = [
  [0, 900],
  [3000, 3001],
  [900, 1800],
  [1800, 2500],
  [0, 2500],
] as const;

longTest("so are the ranges of a transaction, however they are spread over it", async () => {
  const [first, none, second, third, all] = spans.map(([start, end]) => ({
    request_range: { key: btoa(`s${10_000 + start}`), range_end: btoa(`s${10_000 + end}`) },
  }));
  const nested = { request_txn: { success: [second, { request_txn: {} }, third] } };
  const nothing = { request_delete_range: { key: btoa("absent") } };
  const body = JSON.stringify({ success: [first, none, nested, nothing, all] });

  const header = { revision: "24" };
  const [one, empty, two, three, whole] = spans.map(([start, end]) => {
    const kvs = small
      .slice(start, end)
      .map((key): unknown => expect.objectContaining({ key: btoa(key) }));
    return {
      response_range: kvs.length === 0 ? { header } : { header, count: `${kvs.length}`, kvs },
    };
  });
  const inner = { header: {}, succeeded: true };
  const inside = { response_txn: { ...inner, responses: [two, { response_txn: inner }, three] } };
  const responses = [one, empty, inside, { response_delete_range: { header } }, whole];
  const outer: unknown = expect.objectContaining(header);
  const expected = { header: outer, succeeded: true, responses };
  const overGrpc = await observed(async () => {
    const answer = await group.client(KV).txn(fromJsonString(TxnRequestSchema, body));
    return toJson(TxnResponseSchema, answer, { useProtoFieldName: true });
  });
  expect(overGrpc).toEqual([expected, 1000]);
  const asJson = await observed(async (): Promise<unknown> => {
    return (await fetch(`${group.url}/v3/kv/txn`, { method: "POST", body })).json();
  });
  expect(asJson).toEqual([expected, 1000]);
});
