import type { RangeRequest, RawPage, StoreReadOptions } from "@quorate/store";
import { expect, test } from "vitest";
import { SharedReads } from "./shared-reads.ts";

function scene() {
  const link = { sentCount: 0, beforeSend() {} };
  const reads = new SharedReads(link);
  let revision = 0;
  /** Resolves with the number of the call that has answered. */
  const read = async (request: RangeRequest, options: StoreReadOptions = {}, sends = false) => {
    const call = async (): Promise<RawPage> => {
      if (sends) link.sentCount += 1;
      return { entries: [], more: false, count: undefined, revision: ++revision };
    };
    return (await reads.range(request, options, call)).revision;
  };
  return { link, read };
}

test("only plain reads of the same key share a call", async () => {
  const { read } = scene();
  const calls = [
    read({ key: "a" }),
    read({ key: "a", revision: undefined }),
    read({ key: "b" }),
    read({ key: "a", revision: 5 }),
    read({ key: "a" }, { consistency: "local" }),
    read({ key: "a" }, { signal: new AbortController().signal }),
  ];
  expect(await Promise.all(calls)).toEqual([1, 1, 2, 3, 4, 5]);
});

test("no read shares a call that has left, even one that filled its batch", async () => {
  const { link, read } = scene();
  const calls = [read({ key: "a" })];
  link.sentCount += 1;
  calls.push(read({ key: "a" }, {}, true), read({ key: "a" }));
  expect(await Promise.all(calls)).toEqual([1, 2, 3]);
});
