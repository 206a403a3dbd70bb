import type { Entry } from "@quorate/core";
import type { MemorySnapshots, StateMachine } from "../api/state-machine.ts";
import { checked, type Given, inTurn } from "../state/results.ts";
import { type CommandOfSession, type CommandOnce, decodeSessionCommand } from "./command.ts";
import { applyToTable, type SessionKeeper, withData } from "./keeper.ts";
import { encodeSessionResult } from "./result.ts";
import { encodeSessions, readSessions } from "./snapshot.ts";
import { SessionTable } from "./table.ts";

type Inner = Pick<StateMachine<never, unknown>, "apply">;

const nothing = new Uint8Array(0);

/** The sessions of a state that lives in memory. They are saved at the front of its snapshots. */
export class MemoryKeeper implements SessionKeeper {
  readonly snapshots: MemorySnapshots | undefined;
  readonly #inner: Inner;
  readonly #table = new SessionTable();

  constructor(inner: Inner, snapshots: MemorySnapshots | undefined) {
    this.#inner = inner;
    this.snapshots = snapshots === undefined ? undefined : this.#with(snapshots);
  }

  get bytes(): number {
    return this.#table.bytes;
  }

  get table(): SessionTable {
    return this.#table;
  }

  apply(entries: readonly Entry[]): Given {
    return inTurn(this.#steps(entries));
  }

  summary(): Uint8Array {
    return this.#table.summary();
  }

  #with(inner: MemorySnapshots): MemorySnapshots {
    return {
      kind: "memory",
      save: () => {
        // Both views are taken now, so that they match.
        const sessions = encodeSessions(this.#table.view());
        return chained(sessions, inner.save());
      },
      restore: async (chunks) => {
        const source = chunks[Symbol.asyncIterator]();
        try {
          const { view, left } = await readSessions(source);
          this.#table.restore(view);
          await inner.restore(rest(left, source));
        } finally {
          await source.return?.();
        }
      },
    };
  }

  /**
   * Yields what the inner machine returns, and is resumed with its results. Consecutive plain commands are
   * passed to it together. Commands of sessions are passed one by one, since what is forgotten depends on
   * the sizes of earlier results, and must not depend on how the log is divided into batches.
   */
  *#steps(
    entries: readonly Entry[],
  ): Generator<Given, readonly Uint8Array[], readonly Uint8Array[]> {
    const results: Uint8Array[] = [];
    let plain: Entry[] = [];
    for (const entry of entries) {
      const command = decodeSessionCommand(entry.data);
      if (command.kind === "plain") {
        plain.push(withData(entry, command.command));
        continue;
      }
      if (plain.length > 0) {
        const given = checked(yield this.#inner.apply(plain), plain.length);
        for (const result of given) results.push(result);
        plain = [];
      }
      if (command.kind !== "command" && command.kind !== "once") {
        results.push(applyToTable(this.#table, entry, command));
        continue;
      }
      const admission = this.#table.admit(command);
      if (admission.kind === "answer") results.push(encodeSessionResult(admission.result));
      else {
        const given = yield this.#inner.apply([withData(entry, command.command)]);
        results.push(this.#keep(command, entry, checked(given, 1)[0]));
      }
    }
    if (plain.length === 0) return results;
    const given = checked(yield this.#inner.apply(plain), plain.length);
    return results.length === 0 ? given : [...results, ...given];
  }

  /** Keeps the inner machine's result of a command, and returns it as that of the session. */
  #keep(
    command: CommandOfSession | CommandOnce,
    { index }: Entry,
    result: Uint8Array = nothing,
  ): Uint8Array {
    // Copied, since the inner machine may use the memory of its result again.
    this.#table.keep(command, index, new Uint8Array(result));
    return encodeSessionResult({ kind: "applied", result });
  }
}

async function* chained(
  first: Iterable<Uint8Array>,
  second: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  yield* first;
  yield* second;
}

/** The rest of a partly read chunk, and all chunks after it. */
async function* rest(
  left: Uint8Array,
  source: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  if (left.length > 0) yield left;
  for (;;) {
    const next = await source.next();
    if (next.done === true) return;
    yield next.value;
  }
}
