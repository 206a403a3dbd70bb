// The store's thread cannot see V8's flags, but uses the heap that they allow, and answers `busy` in time.
import assert from "node:assert/strict";
import { openStore } from "quorate";

const onError = (error) => assert.doesNotMatch(error.message, /application's thread/);
const store = await openStore({ inMemory: true, thread: true, callTimeoutMs: 150_000, onError });
let [count, refusal] = [0, undefined];
const caller = async () => {
  while (refusal === undefined) {
    try {
      await store.put(String(count++).padEnd(1000, "k"), "v");
    } catch (error) {
      refusal ??= error;
    }
  }
};
await Promise.all(Array.from({ length: 200 }, caller));
assert.match(refusal.message, /^busy: there is no memory/);
assert.ok(count > 4000, `only ${count} keys fit`);
await store.close();
console.log("busy, and alive");
