import type { Store } from "quorate";
import { fakeStore } from "quorate/testing";
import { expect, test, vi } from "vitest";
import { listen } from "../../../examples/recipes/listener.ts";
import { subscribe } from "../../../examples/recipes/pub-sub.ts";
import { longTest } from "../../suite/effort.ts";
import { recipeGroup } from "./group.ts";

/** Three instances with the key `r/a`. The first has a listener, which runs only during `next`. */
async function listening() {
  const group = await recipeGroup();
  const [reader, writer] = group.stores;
  await writer.put("r/a", 1);
  const events = listen(reader, "r/");
  return { group, reader, writer, next: async () => (await events.next()).value };
}

const resetTo = (key: string) => ({ kind: "reset", entries: [{ key }] });

test("a listener whose history is gone gets the current keys, and then every change", async () => {
  const { group, writer, next } = await listening();
  expect(await next()).toMatchObject(resetTo("r/a"));
  await writer.delete("r/a");
  await writer.compact((await writer.put("r/b", 2)).revision);
  await group.advance("1s");
  expect(await next()).toMatchObject(resetTo("r/b"));
  await writer.put("r/c", 3);
  await writer.delete("r/c");
  expect([await next(), await next()]).toMatchObject([
    { kind: "put", value: 3 },
    { kind: "delete" },
  ]);
});

longTest("a listener that starts during an outage waits for its end", async () => {
  const { group, next } = await listening();
  await group.cutOff(0);
  const first = next();
  await group.advance("20s");
  expect(console.error).toHaveBeenCalledWith(expect.stringContaining("starts again"));
  await group.reconnect(0);
  expect(await first).toMatchObject(resetTo("r/a"));
});

longTest("a listener ends with its store, and does not retry a wrong call", async () => {
  const { group, reader, next } = await listening();
  await expect(listen(fakeStore({}), "r/").next()).rejects.toMatchObject({
    code: "invalid_argument",
  });
  await next();
  const last = next();
  await group.advance("1s");
  await reader.close();
  expect(await last).toBeUndefined();
  expect(await listen(reader, "r/").next()).toMatchObject({ done: true });
});

longTest("the subscriber for pub/sub reports a gap, and carries on", async () => {
  const group = await recipeGroup();
  const [reader, writer] = group.stores;
  await writer.put("stale/products", 1);
  await writer.compact((await writer.put("stale/products", 2)).revision);
  await group.advance("1s");
  // The first watch is behind the history, as that of a slow subscriber would be.
  const watch = vi.fn((prefix: string) => reader.watch(prefix));
  watch.mockImplementationOnce((prefix) => reader.watch(prefix, { fromRevision: 1 }));
  const heard: unknown[] = [];
  const store = fakeStore({ watch: watch as Store["watch"] });
  const ended = subscribe(
    store,
    (id) => heard.push(id),
    () => heard.push("gap"),
  );
  await group.advance("1s");
  await writer.put("stale/products", 3);
  await group.advance("1s");
  await reader.close();
  await ended;
  expect(watch).toHaveBeenCalledTimes(2);
  expect(heard.slice(-2)).toEqual(["gap", 3]);
});
