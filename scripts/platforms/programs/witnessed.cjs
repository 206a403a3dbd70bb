// What an application does for witness.mjs. It imports nothing, so that every tool takes it as it is.
// oxlint-disable import/no-commonjs, unicorn/no-process-exit -- Jest requires it, and exits are its subject
const { existsSync, writeFileSync } = process.getBuiltinModule("node:fs");

/** Creates the file `gate`, and blocks this thread until the witness has removed it. */
function block(gate) {
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  writeFileSync(gate, String(process.pid));
  for (let left = 15_000; existsSync(gate); left--) {
    if (left === 0) throw new Error("no witness has joined the group");
    Atomics.wait(sleeper, 0, 0, 10);
  }
}

// These functions have names, because Bun prints an anonymous function in a stack trace differently once the
// garbage collector has removed it.
function throwOnPurpose() {
  throw new Error("thrown on purpose");
}

function rejectOnPurpose() {
  void Promise.reject(new Error("rejected on purpose"));
}

const ends = {
  exit: () => process.exit(7),
  throw: () => setTimeout(throwOnPurpose),
  reject: () => setTimeout(rejectOnPurpose),
  signal: () => process.kill(process.pid, "SIGTERM"),
  close: (store) => store?.close(),
  // In Deno, neither errors that a listener handles nor an event that only looks like one may end the store.
  async survive(store) {
    dispatchEvent(new ErrorEvent("error", { cancelable: true, error: new Error("dispatched") }));
    for (const [name, cause] of [
      ["error", ends.throw],
      ["unhandledrejection", ends.reject],
    ]) {
      await new Promise((resolve) => {
        addEventListener(name, (event) => resolve(event.preventDefault()), { once: true });
        cause();
      });
    }
    await new Promise((resolve) => {
      process.once("uncaughtException", resolve);
      ends.reject();
    });
    await store?.put("survived", true, { timeoutMs: 120_000 });
    ends.throw();
  },
  unload: () => Deno.exit(7),
  disconnect: () => process.getBuiltinModule("node:cluster").worker.disconnect(),
  // Something else ends the process.
  wait() {},
};

/** Resolves once this process leads. Unlike a lock, a lead passes on at an exit whatever its `ttlMs`. */
function lead(store) {
  return new Promise((resolve, reject) => {
    const work = ({ signal }) => {
      resolve();
      return new Promise((end) => signal.addEventListener("abort", end));
    };
    store.lead("held", work, { ttlMs: 3_600_000 }).catch(reject);
  });
}

/** Takes a lead, blocks, and ends as the witness asks. Without a gate, it ends so without any store. */
module.exports = async function witnessed(defaultStore) {
  const { WITNESS_GATE: gate, WITNESS_END: end } = process.env;
  const store = gate ? await defaultStore() : undefined;
  if (store) await lead(store);
  if (gate) block(gate);
  await ends[end](store);
};
