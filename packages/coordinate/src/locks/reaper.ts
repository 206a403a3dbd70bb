import { ignoreError } from "@quorate/core";
import type { AbortSignalLike, Scope, Timer } from "@quorate/runtime";
import {
  type ByteString,
  byteStringOf,
  type KeyValue,
  type Operation,
  prefixRange,
  transactionIf,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { backoff } from "./waits.ts";

/** The interval at which processes are polled, in milliseconds, and the most that one poll checks. */
const pollMs = 50;
const pollCountMax = 32;
/** How many entries one transaction deletes, with up to two keys each. */
const deleteCountMax = 64;

const presencesRoot = "_quorate/members/";
/** The value of a presence is the user's, so its process is named under the same key with this root. */
const processesRoot = "_quorate/processes/";

/**
 * Returns the key that identifies the process of the presence at `key`. It converts prefixes in the
 * same way.
 */
export function processKeyOf(key: ByteString): ByteString {
  return processesRoot + key.slice(presencesRoot.length);
}

/**
 * Returns the process that the value of `entry` names. A key that names none stays until its lease
 * ends.
 */
export function processOf({ value }: KeyValue): string | undefined {
  return /"process":"([^"\\]+)"/.exec(byteStringOf(value))?.[1];
}

/**
 * Deletes the keys of processes that are known to have ended, so that nobody has to wait for their
 * leases to expire. The leases are not revoked, since keys with an explicit `ttlMs` may share them.
 */
export class Reaper {
  readonly #connection: Connection;
  /**
   * The callbacks that wait for the end of each process. The process that was polled least recently
   * comes first.
   */
  readonly #awaited = new Map<string, Set<() => void>>();
  #timer: Timer | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * The identity of this process. A key that has it as its `process` may be deleted once this
   * process ends.
   */
  get self(): string | undefined {
    return this.#connection.platform.processes?.self;
  }

  /** Whether the platform can detect that a process has ended. */
  get isAble(): boolean {
    return this.#connection.platform.processes !== undefined;
  }

  isGone(entry: KeyValue): boolean {
    const process = processOf(entry);
    return process !== undefined && this.#connection.platform.processes?.isGone(process) === true;
  }

  /** Deletes those of `entries` whose process is gone, and returns them. */
  async reap(entries: readonly KeyValue[], signal: AbortSignalLike): Promise<KeyValue[]> {
    const connection = this.#connection;
    const gone = entries.filter((entry) => this.isGone(entry));
    for (let offset = 0; offset < gone.length; offset += deleteCountMax) {
      const success = gone.slice(offset, offset + deleteCountMax).flatMap(deletesOf);
      const deletes = transactionIf([], success);
      await connection.scope(signal).retry(() => connection.write(deletes, { signal }), backoff);
    }
    return gone;
  }

  /**
   * Deletes the keys of ended processes under `prefix`. Never rejects: a key that cannot be deleted
   * expires with its lease.
   */
  async sweep(prefix: ByteString, signal: AbortSignalLike): Promise<void> {
    const { raw } = this.#connection;
    const attempt = async (): Promise<void> => {
      for await (const { entries } of raw.scan(prefixRange(prefix), { signal })) {
        await this.reap(entries, signal);
      }
    };
    await this.#connection.scope(signal).retry(attempt, backoff).catch(ignoreError);
  }

  /**
   * Deletes the keys that earlier runs of this member have left. No other machine can know that
   * those runs have ended.
   */
  async sweepEarlierRuns(signal: AbortSignalLike): Promise<void> {
    if (this.#connection.platform.processes?.knowsEarlierRuns !== true) return;
    const roots = ["_quorate/leaders/", "_quorate/locks/", processesRoot];
    await Promise.all(roots.map((root) => this.sweep(root, signal)));
  }

  /**
   * Settles as `wait` does. Meanwhile it deletes each entry from `read` whose process ends. `read`
   * is not called if the wait is short.
   */
  async during<T>(
    wait: Promise<T>,
    read: (signal: AbortSignalLike) => Promise<readonly KeyValue[]>,
  ): Promise<T> {
    if (!this.isAble) return wait;
    const { platform } = this.#connection;
    const ending = platform.newAbortController();
    const { signal } = ending;
    const scope = this.#connection.scope(signal);
    const follow = async (): Promise<void> => {
      await scope.pause("the first poll", pollMs);
      const deleted = new Set<ByteString>();
      for (;;) {
        const found = await scope.retry(() => read(signal), backoff);
        const entries = found.filter(({ key }) => !deleted.has(key));
        if (!entries.some((entry) => this.isGone(entry))) await this.#endOfAny(entries, scope);
        for (const { key } of await this.reap(entries, signal)) deleted.add(key);
      }
    };
    follow().catch(ignoreError);
    try {
      return await wait;
    } finally {
      // Giving a reason saves the cost of the error that `abort` would create.
      ending.abort("over");
    }
  }

  #endOfAny(entries: readonly KeyValue[], scope: Scope): Promise<void> {
    const { processes } = this.#connection.platform;
    const visible = [...new Set(entries.flatMap((entry) => processOf(entry) ?? []))].filter(
      (process) => process !== this.self && (processes?.isVisible?.(process) ?? true),
    );
    return scope.wait<void>("a process to end", (wake) => {
      for (const process of visible) {
        this.#awaited.set(process, (this.#awaited.get(process) ?? new Set()).add(wake));
      }
      this.#schedule();
      return () => {
        for (const process of visible) {
          const waiters = this.#awaited.get(process);
          if (waiters?.delete(wake) === true && waiters.size === 0) this.#awaited.delete(process);
        }
        this.#schedule();
      };
    });
  }

  /** Starts or stops the timer, which runs only while the end of some process is awaited. */
  #schedule(): void {
    if (this.#awaited.size > 0) {
      this.#timer ??= this.#connection.platform.clock.setTimer(pollMs, () => this.#poll());
    } else {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  #poll(): void {
    this.#timer = undefined;
    const ended: (() => void)[] = [];
    for (const [process, waiters] of [...this.#awaited].slice(0, pollCountMax)) {
      this.#awaited.delete(process);
      this.#awaited.set(process, waiters);
      if (this.#connection.platform.processes?.isGone(process) === true) ended.push(...waiters);
    }
    for (const wake of ended) wake();
    this.#schedule();
  }
}

function deletesOf({ key }: KeyValue): Operation[] {
  const keys = key.startsWith(processesRoot)
    ? [key, presencesRoot + key.slice(processesRoot.length)]
    : [key];
  return keys.map((one) => ({ kind: "delete", key: one }));
}
