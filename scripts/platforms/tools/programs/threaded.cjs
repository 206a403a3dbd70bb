// The tests of a store on its thread, for Jest and Vitest alike. witness.mjs runs them.
const witnessed = require("./witnessed.cjs");

/** `timers` is `jest` or `vi`. */
module.exports = function addTests({ test, expect, timers }, quorate) {
  const { defaultStore, openStore, RaftError } = quorate;
  const options = { inMemory: true, thread: true };

  test("results and errors belong to the realm of the test", async () => {
    const store = await openStore(options);
    const { revision } = await store.put("key", { a: [1] });
    await store.as("bytes").put("raw", Uint8Array.of(1));
    const entry = await store.get("key");
    expect(entry).toStrictEqual({ ...entry, value: { a: [1] }, revision });
    expect((await store.as("bytes").get("raw")).value).toStrictEqual(Uint8Array.of(1));
    expect(store.status()).toStrictEqual(JSON.parse(JSON.stringify(store.status())));
    expect(store.replica.status().voters).toStrictEqual([1]);
    const refusal = await store.get("key", { revision: 1000 }).catch((error) => error);
    expect(refusal).toBeInstanceOf(RaftError);
    expect(refusal).toBeInstanceOf(Error);
    await store.close();
  });

  test("fake timers do not hold up a store in memory", async () => {
    timers.useFakeTimers();
    try {
      const store = await openStore(options);
      await store.put("key", 1);
      const watch = store.watch("key", { fromRevision: 1 });
      expect((await watch.next()).value.key).toBe("key");
      expect(await store.withLock("x", () => "held")).toBe("held");
      await store.close();
      expect(timers.getTimerCount()).toBe(0);
    } finally {
      timers.useRealTimers();
    }
  });

  test("a store that is left open lets the runner exit", async () => {
    await (await openStore(options)).put("key", 1);
  });

  test("the default store answers while the test blocks", () => witnessed(defaultStore));
};
