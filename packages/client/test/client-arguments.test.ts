import { getEventListeners } from "node:events";
import { afterEach, expect, test } from "vitest";
import { Client } from "../src/calls/client.ts";
import { cleanUp, client, deadEnd, failure, node } from "./client-fixture.ts";

afterEach(cleanUp);

test("Client takes strings as UTF-8, and refuses what is neither text nor bytes", async () => {
  const { url, replica } = await node();
  const c = client([url]);
  await c.put("größe", "5 µm");
  expect(String((await c.get(Buffer.from("größe"))).value)).toBe("5 µm");
  expect(replica.store.query({ key: Buffer.from("größe") })?.value).toHaveLength(5);
  expect(await c.delete("größe")).toEqual({ index: 3, previousIndex: 2 });

  const { callCount } = replica;
  for (const wrong of [undefined, null, 5, ["a"], new ArrayBuffer(1)] as unknown as string[]) {
    for (const call of [c.put("a", wrong), c.put(wrong, "a"), c.get(wrong), c.delete(wrong)]) {
      const { code, outcome } = await failure(call);
      expect([code, outcome]).toEqual(["invalid_argument", "not-applied"]);
    }
  }
  expect(replica.callCount).toBe(callCount);
});

test("Client listens once to a signal that many calls share, and no longer than they take", async () => {
  const { url } = await node();
  const c = client([url, await deadEnd()]);
  const { signal } = new AbortController();
  const calls = Array.from({ length: 20 }, () => [
    c.put("key", "value", { signal }),
    c.get("key", { signal }),
    c.copySnapshot(url, async () => {}, { signal }).catch(() => 0),
  ]).flat();
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  await Promise.all(calls);
  expect(getEventListeners(signal, "abort")).toHaveLength(0);
});

test("Client refuses endpoints and signals of another type before it sends anything", async () => {
  const { url, replica } = await node();
  for (const endpoints of [undefined, url] as unknown as string[][]) {
    expect(() => new Client({ endpoints })).toThrow("endpoints must be a list of URLs");
  }
  const signal = new AbortController() as unknown as AbortSignal;
  const c = client([url]);
  for (const call of [
    c.put("a", "1", { signal }),
    c.get("a", { signal }),
    c.status(url, { signal }),
    c.takeSnapshot(url, { signal }),
    c.copySnapshot(url, async () => {}, { signal }),
  ]) {
    expect(await failure(call)).toMatchObject({ code: "invalid_argument", outcome: "not-applied" });
  }
  expect(replica.callCount).toBe(0);
});
