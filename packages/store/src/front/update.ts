import { assert, RaftError } from "@quorate/core";
import { type CallOptions, isPromiseLike, type Timer } from "@quorate/runtime";
import type { ByteString } from "../model/bytes.ts";
import { noLease } from "../model/keys.ts";
import { callFields, checkFields, invalid } from "./checks.ts";
import { type Connection, Steps } from "./connection.ts";
import type { Entries, StoreEntry } from "./entries.ts";
import { keyOf, type StoreKey } from "./keys.ts";
import { ifUnchanged } from "./writes.ts";

/** The most updates of one key that a store has in progress. */
const updateCountMax = 10_000;
const pauseMsMax = 1000;

/** Changes the value of a key. Updates from one store take turns, since only one of them could win. */
export async function update(
  connection: Connection,
  entries: Entries,
  given: StoreKey,
  change: (value: unknown) => unknown,
  options: CallOptions,
): Promise<StoreEntry<unknown>> {
  checkFields("the options of update", options, callFields);
  if (typeof change !== "function") {
    throw invalid("update takes a function, such as (n = 0) => n + 1");
  }
  const { platform, updates } = connection;
  const key = keyOf(platform, given);
  const steps = new Steps(platform, options);
  const queue = updates.get(key) ?? { count: 0, over: Promise.resolve() };
  if (queue.count >= updateCountMax) {
    throw new RaftError(
      "busy",
      `${updateCountMax} updates of ${entries.shown(key)} are waiting: await some`,
    );
  }
  updates.set(key, queue);
  queue.count += 1;
  const updated = steps
    .wait(`earlier updates of ${entries.shown(key)}`, queue.over)
    .then(() => compareAndSet(connection, entries, key, change, steps));
  queue.over = Promise.allSettled([queue.over, updated]).then(() => {});
  try {
    return await updated;
  } finally {
    queue.count -= 1;
    if (queue.count === 0) updates.delete(key);
  }
}

async function compareAndSet(
  connection: Connection,
  entries: Entries,
  key: ByteString,
  change: (value: unknown) => unknown,
  steps: Steps,
): Promise<StoreEntry<unknown>> {
  const { raw, platform } = connection;
  let [current] = (await raw.range({ key }, steps.next)).entries;
  for (let attempt = 1; ; attempt++) {
    let changed = change(current && entries.decode(current));
    if (isPromiseLike(changed)) {
      changed = await whileOpen(connection, steps, "the function of update", changed);
    }
    if (changed === undefined) {
      throw invalid("the function of update must return the new value, or throw");
    }
    const value = entries.encode(key, changed);
    const put = { kind: "put", key, value, keepLease: current !== undefined } as const;
    const startMs = platform.clock.now();
    const { revision, index, result } = await connection.write(
      ifUnchanged(put, current?.modRevision ?? 0, false),
      steps.next,
    );
    assert(result.kind === "transaction", "a transaction has the result of one");
    const [found] = result.results;
    if (found?.kind !== "range") {
      const { createRevision = revision, version = 0, lease = noLease } = current ?? {};
      return entries.entry({
        key,
        value,
        modRevision: revision,
        createRevision,
        version: version + 1,
        lease,
        index,
      });
    }
    if (steps.left.timeoutMs <= 1) {
      const message = `others changed ${entries.shown(key)} first, ${attempt} times: try again`;
      throw new RaftError("unavailable", message);
    }
    // The loser has the new value, while the winner must read before its next update: so they alternate.
    [current] = found.entries;
    if (attempt % 2 === 1) continue;
    const writeMs = Math.max(1, platform.clock.now() - startMs);
    await pause(connection, steps, Math.min(writeMs * attempt, pauseMsMax));
    [current] = (await raw.range({ key }, steps.next)).entries;
  }
}

/** Waits for a random part of `boundMs`. */
async function pause(connection: Connection, steps: Steps, boundMs: number): Promise<void> {
  const { clock, random } = connection.platform;
  let timer: Timer | undefined;
  const paused = new Promise<void>((resolve) => {
    timer = clock.setTimer((boundMs * random.uint32()) / 2 ** 32, resolve);
  });
  await whileOpen(connection, steps, "a turn to update the key", paused).finally(() =>
    timer?.cancel(),
  );
}

function whileOpen(
  connection: Connection,
  steps: Steps,
  what: string,
  step: PromiseLike<unknown>,
): Promise<unknown> {
  let leave: (() => void) | undefined;
  const ended = new Promise((resolve, reject) => {
    step.then(resolve, reject);
    leave = connection.onClose(() => reject(new RaftError("closed", "the store was closed")));
  });
  return steps.wait(what, ended).finally(leave);
}
