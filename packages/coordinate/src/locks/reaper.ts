import type { AbortSignalLike, Scope, Timer } from "@quorate/runtime";
import {
  type ByteString,
  byteStringOf,
  type KeyValue,
  type Operation,
  prefixRange,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { backoff } from "./waits.ts";

/** How often processes are looked at, in milliseconds, and how many each time. */
const pollMs = 50;
const pollCountMax = 32;
/** How many entries one transaction deletes, with up to two keys each. */
const deleteCountMax = 64;

const presencesRoot = "_quorate/members/";
/** The value of a presence is the user's, so its process is named under the same key with this root. */
const processesRoot = "_quorate/processes/";

/** The key that names the process of the presence with `key`; likewise for a prefix. */
export function processKeyOf(key: ByteString): ByteString {
  return processesRoot + key.slice(presencesRoot.length);
}

/** The process that the value of `entry` names. Without one, the key stays until its lease ends. */
export function processOf({ value }: KeyValue): string | undefined {
  return /"process":"([^"\\]+)"/.exec(byteStringOf(value))?.[1];
}

/** Deletes the keys of processes that are proved to be gone. Their leases stay: other keys may need them. */
export class Reaper {
  readonly #connection: Connection;
  /** Who waits for the end of each process. The first has been looked at least recently. */
  readonly #awaited = new Map<string, Set<() => void>>();
  #timer: Timer | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** What a value names as its `process`, so that its key goes when this process does. */
  get self(): string | undefined {
    return this.#connection.platform.processes?.self;
  }

  /** Whether anything can be proved here. */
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
      const deletes: Operation = { kind: "transaction", comparisons: [], success, failure: [] };
      await connection.scope(signal).retry(() => connection.write(deletes, { signal }), backoff);
    }
    return gone;
  }

  /** Deletes what is gone under `prefix`. Never rejects: what it may not delete goes with its lease. */
  async sweep(prefix: ByteString, signal: AbortSignalLike): Promise<void> {
    const { raw } = this.#connection;
    const attempt = async (): Promise<void> => {
      for await (const { entries } of raw.scan(prefixRange(prefix), { signal })) {
        await this.reap(entries, signal);
      }
    };
    await this.#connection
      .scope(signal)
      .retry(attempt, backoff)
      .catch(() => {});
  }

  /** Deletes what earlier runs of this member have left, which nobody on another machine can. */
  async sweepEarlierRuns(signal: AbortSignalLike): Promise<void> {
    if (this.#connection.platform.processes?.knowsEarlierRuns !== true) return;
    const roots = ["_quorate/leaders/", "_quorate/locks/", processesRoot];
    await Promise.all(roots.map((root) => this.sweep(root, signal)));
  }

  /**
   * Until `wait` has settled, deletes those of the entries that `read` returns whose process ends. A short
   * wait costs no read.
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
    follow().catch(() => {});
    try {
      return await wait;
    } finally {
      // With a reason, no error is made.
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

  /** There is a timer only while a process is awaited. */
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
