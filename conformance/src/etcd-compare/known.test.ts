import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { knownAs, knownDifferences } from "./known.ts";
import { bytes, type Message, type Outcome, type Step } from "./step.ts";

function call(method: string, request: Message): Step {
  return { kind: "call", method, request, member: 0, isJson: false };
}

/** The answer to a range of `count` keys, of which these are returned. */
function ranged(count: number, ...entries: readonly (readonly [string, string])[]): Outcome {
  return {
    answer: { count: String(count), kvs: entries.map(([key, version]) => ({ key, version })) },
  };
}

test("the page marks exactly the known differences that no comment describes as minor", async () => {
  const page = await readFile(new URL("../../../docs/internals/etcd.md", import.meta.url), "utf8");
  const source = await readFile(new URL("known.ts", import.meta.url), "utf8");
  const described = [
    ...page.matchAll(/^\| ([^|]+) † \|/gm),
    ...source.matchAll(/\/\/ Minor: .+\n(?: *\/\/.*\n)* *name: "(.+)",/g),
  ].map(([, name]) => name);
  expect(new Set(described)).toEqual(new Set(knownDifferences.map(({ name }) => name)));
});

test("ties excuse another order only among equals, and only in long ranges", () => {
  const step = call("Range", { sort_target: 1 });
  const nameOf = (etcd: Outcome, quorate: Outcome): string | undefined =>
    knownAs({ step, etcd, quorate })?.name;
  expect(nameOf(ranged(13, ["a", "1"]), ranged(13, ["b", "1"]))).toBe("keys that sort alike");
  expect(nameOf(ranged(13, ["a", "1"]), ranged(13, ["b", "2"]))).toBeUndefined();
  expect(nameOf(ranged(12, ["a", "1"]), ranged(12, ["b", "1"]))).toBeUndefined();
});

test("a refusal for a duplicate key is known only where etcd overlooks one", () => {
  const quorate = { error: { message: "etcdserver: duplicate key given in txn request" } };
  const isKnown = (...success: readonly Message[]): boolean =>
    knownAs({ step: call("Txn", { success }), etcd: { answer: {} }, quorate }) !== undefined;
  const put = { request_put: { key: bytes("b") } };
  const remove = (key: string, end: string): Message => ({
    request_delete_range: { key: bytes(key), range_end: bytes(end) },
  });
  const nested = (inner: Message): Message => ({ request_txn: { failure: [inner] } });
  expect(isKnown(nested(put), nested(remove("b", "")))).toBe(true);
  expect(isKnown(nested(put), nested(remove("a", "\0")))).toBe(false);
  expect(isKnown(remove("a", "c"), put)).toBe(false);
  expect(isKnown(nested(remove("b", "")), nested(put))).toBe(false);
});

test("other sizes are excused only for JSON, and only if all else is the same", () => {
  const refusal = (code: number, sizes: string): Outcome => ({
    error: { code, message: `grpc: received message larger than max (${sizes})` },
  });
  const isKnown = (isJson: boolean, quorate: Outcome): boolean => {
    const step = { kind: "call", method: "Put", request: {}, member: 0, isJson } as const;
    return knownAs({ step, etcd: refusal(8, "9 vs. 6"), quorate }) !== undefined;
  };
  expect(isKnown(true, refusal(8, "10 vs. 8"))).toBe(true);
  expect(isKnown(false, refusal(8, "10 vs. 8"))).toBe(false);
  expect(isKnown(true, refusal(3, "10 vs. 8"))).toBe(false);
  expect(isKnown(true, { answer: {} })).toBe(false);
});

test("permissions may change places only with those of the same key, and only in long lists", () => {
  const [one, other] = [{ key: "a" }, { key: "a", range_end: "b" }];
  const isKnown = (moreCount: number, ...first: readonly Message[]): boolean => {
    const more = Array.from({ length: moreCount }, (_, at) => ({ key: `k${at}` }));
    const [etcd, quorate] = [[one, other, { key: "b" }], first].map((some) => ({
      answer: { perm: [...some, ...more] },
    }));
    return (
      knownAs({ step: call("RoleGet", {}), etcd: etcd ?? {}, quorate: quorate ?? {} }) !== undefined
    );
  };
  expect(isKnown(10, other, one, { key: "b" })).toBe(true);
  expect(isKnown(9, other, one, { key: "b" })).toBe(false);
  expect(isKnown(10, other, { key: "b" }, one)).toBe(false);
  expect(isKnown(10, other, { ...one, permType: 1 }, { key: "b" })).toBe(false);
});

test("a negative filter is excused only in JSON, and only if the watch is answered", () => {
  const etcd = { error: { message: "grpc: failed to unmarshal the received message" } };
  const isKnown = (isJson: boolean, filter: number, quorate: Outcome): boolean => {
    const request = { create_request: { filters: [filter] } };
    const step = { kind: "call", method: "Watch", request, member: 0, isJson } as const;
    return knownAs({ step, etcd, quorate }) !== undefined;
  };
  const created = { answer: { created: true } };
  expect(isKnown(true, -1, created)).toBe(true);
  expect(isKnown(false, -1, created)).toBe(false);
  expect(isKnown(true, 7, created)).toBe(false);
  expect(isKnown(true, -1, { error: { message: "no answer" } })).toBe(false);
});

test("an alarm may go unraised only if its type is unknown", () => {
  const isKnown = (alarm: number, quorate: Outcome): boolean => {
    const etcd = { answer: { header: { revision: "1" }, alarms: [{ alarm }] } };
    return knownAs({ step: call("Alarm", { action: 1, alarm }), etcd, quorate }) !== undefined;
  };
  expect(isKnown(7, { answer: { header: { revision: "1" } } })).toBe(true);
  expect(isKnown(1, { answer: { header: { revision: "1" } } })).toBe(false);
  expect(isKnown(7, { answer: { header: { revision: "2" } } })).toBe(false);
  expect(isKnown(7, { error: { message: "no answer" } })).toBe(false);
});
