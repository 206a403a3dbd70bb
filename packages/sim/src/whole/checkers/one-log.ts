import {
  assert,
  at,
  type Entry,
  type LogIndex,
  type NodeId,
  recognizeCopies,
  type Term,
} from "@quorate/core";
import {
  type CommandRegistry,
  type MemorySnapshots,
  registryOf,
  type StateMachine,
  applyAsPromised,
} from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import type { App } from "../apps/app.ts";
import { sameValue, valueText } from "../apps/same-value.ts";

/** A command that some replica applied. So it is committed, and every replica applies it at this index. */
export interface Committed {
  readonly index: LogIndex;
  readonly term: Term;
  readonly command: Uint8Array;
  /** The result of the first state machine that applied the command. */
  readonly result: Uint8Array;
}

/** Follows the position of a machine that is saved and restored. */
interface PositionTracker {
  /** How many commands it has applied. */
  place(): number;
  /** It was restored to the state after this many commands. */
  onPosition(count: number): void;
  onRestored(): void;
  /** A snapshot that was begun after `count` commands has been read to its end. */
  onSaved(count: number, checksum: number): void;
}

/**
 * The error for a service that behaves incorrectly because of its state machine, and not because of
 * the replication.
 */
export class AppDefect extends Error {
  static {
    recognizeCopies(this, "AppDefect");
  }

  override readonly name = "AppDefect";
}

/**
 * I5, as far as whole replicas show it: there is one sequence of commands, which every state machine applies
 * from the start, in order, without gaps or repetitions, and with equal results, and so equal states.
 */
export class OneLog<Query, Answer> {
  readonly #app: App<Query, Answer>;
  readonly #onBroken: (error: unknown) => void;
  readonly #commands: Committed[] = [];
  /** The fingerprints of states, by the number of applied commands. */
  readonly #fingerprints = new Map<number, string>();
  /** The checksums of snapshots, by the number of commands that they cover. */
  readonly #checksums = new Map<number, number>();
  /** The machine in the last process of each node. */
  readonly #machines = new Map<NodeId, StateMachine<Query, Answer>>();
  readonly #strays = new Set<NodeId>();
  #registry: CommandRegistry | undefined;

  /** `onBroken` is told of errors inside a replica, which the replica would take for its own. */
  constructor(app: App<Query, Answer>, onBroken: (error: unknown) => void) {
    this.#app = app;
    this.#onBroken = onBroken;
  }

  /** The size of the largest state that was saved, in bytes. */
  stateBytesMax = 0;

  /** All commands that were applied, in order. */
  get commands(): readonly Committed[] {
    return this.#commands;
  }

  /** Those of them that clients have proposed: replicas of typed state also report their commands. */
  get clientCommands(): readonly Committed[] {
    return this.#commands.filter(({ command }) => this.#registry?.isReports(command) !== true);
  }

  /** All nodes whose state was ever altered, or restored from an altered state. */
  get strays(): ReadonlySet<NodeId> {
    return this.#strays;
  }

  /** The log begins with `commands`, whose state its machines get from a snapshot. Call it before any other. */
  beginWith(commands: readonly Committed[]): void {
    assert(this.#commands.length === 0, "nothing was applied yet");
    this.#commands.push(...commands);
  }

  /** Alters the state of the machine of `node`. Returns false if that is not possible. */
  leaveStray(node: NodeId): boolean {
    const machine = this.#machines.get(node);
    if (machine === undefined || this.#app.stray === undefined) return false;
    this.#app.stray.leave(machine);
    assert(this.#app.stray.isIn(machine), "what was left in a state is in it");
    this.#strays.add(node);
    return true;
  }

  /** Whether the state of the machine of `node` is altered at the moment. */
  isStray(node: NodeId): boolean {
    const machine = this.#machines.get(node);
    return machine !== undefined && this.#app.stray?.isIn(machine) === true;
  }

  /** Creates a new state machine for a process of `node`, watched by this checker. */
  machine(
    node: NodeId,
    onApplied: (entries: readonly Entry[]) => void,
    machine: StateMachine<Query, Answer> = this.#app.stateMachine(),
  ): StateMachine<Query, Answer> {
    this.#machines.set(node, machine);
    this.#registry ??= registryOf(machine);
    let count = 0;
    const check = (entries: readonly Entry[], results: readonly Uint8Array[]): void => {
      if (results.length !== entries.length) {
        throw new AppDefect(`apply gives ${results.length} results for ${entries.length} commands`);
      }
      // Others may have applied these entries meanwhile.
      this.#checkPlaces(node, count, entries);
      for (const [offset, result] of results.entries()) {
        const entry = entries[offset];
        if (entry !== undefined) this.#agree(node, count + offset, entry, result);
      }
      count += entries.length;
      this.#compare(node, count, machine);
      onApplied(entries);
    };
    const { snapshots } = machine;
    if (snapshots?.kind === "durable") {
      throw new AppDefect(
        "a simulated machine begins empty at every start, so it cannot be durable by itself: with " +
          "snapshots of the kind `memory`, it is simulated as durable, too",
      );
    }
    const moved = (restored: number): void => {
      this.#watch(() => this.#checkRestored(node, count, restored));
      count = restored;
    };
    return {
      ...(snapshots === undefined
        ? {}
        : {
            snapshots: this.#snapshots(snapshots, {
              place: () => count,
              onPosition: moved,
              onSaved: (place, checksum) => this.#compareSaved(node, place, checksum),
              onRestored: () => {
                if (this.#app.stray?.isIn(machine) === true) this.#strays.add(node);
                this.#watch(() => this.#compare(node, count, machine));
              },
            }),
          }),
      apply: (entries) => {
        this.#watch(() => this.#checkPlaces(node, count, entries));
        const results = this.#watch(() => applyAsPromised(machine, entries));
        if (!("then" in results)) {
          this.#watch(() => check(entries, results));
          return results;
        }
        return results.then(
          (settled) => {
            this.#watch(() => check(entries, settled));
            return settled;
          },
          (error: unknown) => this.#watch(() => raise(error)),
        );
      },
      query: (query) => machine.query(query),
      ...digestOf(machine),
    };
  }

  /**
   * The snapshots of a machine, each with the number of commands that it covers. This shows whether a
   * restored state is the one that others had at that point.
   */
  #snapshots(snapshots: MemorySnapshots, watch: PositionTracker): MemorySnapshots {
    return {
      kind: "memory",
      save: () => {
        const count = watch.place();
        const chunks = withPosition(count, snapshots.save());
        return this.#measured(chunks, (checksum) => watch.onSaved(count, checksum));
      },
      restore: async (chunks) => {
        let isCutShort = false;
        const source = (async function* () {
          try {
            yield* chunks;
          } catch (error) {
            isCutShort = true;
            throw error;
          }
        })();
        let place: number | undefined;
        try {
          await snapshots.restore(withoutPosition(source, (count) => (place = count)));
        } catch (error) {
          if (!isCutShort) this.#watch(() => raise(error));
          throw error;
        }
        watch.onPosition(
          place ??
            this.#watch(() => raise(new Violation("I14", "a restored state has no beginning"))),
        );
        watch.onRestored();
      },
    };
  }

  async *#measured(
    chunks: AsyncIterable<Uint8Array>,
    onEnd: (checksum: number) => void,
  ): AsyncGenerator<Uint8Array, void> {
    let bytes = 0;
    let checksum = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      this.stateBytesMax = Math.max(this.stateBytesMax, bytes);
      checksum = crc32c(chunk, checksum);
      yield chunk;
    }
    onEnd(checksum);
  }

  /** I14: a snapshot has the state at its beginning, whatever is applied while it is read. */
  #compareSaved(node: NodeId, count: number, checksum: number): void {
    if (this.#app.savesSameBytes !== true || this.#strays.has(node)) return;
    const known = this.#checksums.get(count) ?? checksum;
    this.#checksums.set(count, known);
    if (known === checksum) return;
    const what = `the snapshot of node ${node} after ${count} commands`;
    this.#onBroken(new Violation("I14", `${what} differs from an earlier one of that state`));
  }

  #checkRestored(node: NodeId, before: number, restored: number): void {
    const what = `node ${node} restores the state after ${restored} commands`;
    if (restored < before) throw new Violation("I14", `${what}, having applied ${before}`);
    const { length } = this.#commands;
    if (restored > length) throw new Violation("I14", `${what}, and ${length} were ever applied`);
  }

  #watch<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      const isFinding = error instanceof Violation || error instanceof AppDefect;
      this.#onBroken(
        isFinding ? error : new AppDefect(`apply throws ${String(error)}`, { cause: error }),
      );
      throw error;
    }
  }

  #checkPlaces(node: NodeId, count: number, entries: readonly Entry[]): void {
    for (const [offset, { index, term, data }] of entries.entries()) {
      const known = this.#commands[count + offset];
      const isSame =
        known?.index === index && known.term === term && sameValue(known.command, data);
      if (known === undefined ? index > (this.#commands.at(-1)?.index ?? 0) : isSame) continue;
      const wanted = known === undefined ? "none" : `${known.term}/${known.index}`;
      const what = `command ${count + offset + 1} of node ${node} is ${term}/${index}`;
      throw new Violation("I5", `${what}, where ${wanted} was applied before`);
    }
  }

  #agree(node: NodeId, place: number, entry: Entry, result: Uint8Array): void {
    const known = this.#commands[place];
    if (known === undefined) {
      const { index, term, data } = entry;
      this.#commands.push({ index, term, command: data.slice(), result: result.slice() });
    } else if (!sameValue(known.result, result)) {
      throw new AppDefect(
        `the state machine is not deterministic: for the command at index ${entry.index} it gave ` +
          `${valueText(result)} on node ${node}, and ${valueText(known.result)} before`,
      );
    }
  }

  #compare(node: NodeId, count: number, machine: StateMachine<Query, Answer>): void {
    const fingerprint = this.#app.fingerprint?.(machine);
    if (fingerprint === undefined) return;
    const known = this.#fingerprints.get(count);
    if (known === undefined) {
      this.#fingerprints.set(count, fingerprint);
    } else if (known !== fingerprint) {
      const { index } = at(this.#commands, count - 1);
      throw new AppDefect(
        `the state machines differ after index ${index}: node ${node} has ${fingerprint}, ` +
          `another had ${known}`,
      );
    }
  }
}

/** The digest of `machine`, if it has one, to be passed on by a wrapper. */
export function digestOf<Query, Answer>(
  machine: StateMachine<Query, Answer>,
): Pick<StateMachine<Query, Answer>, "digest"> {
  return machine.digest === undefined
    ? {}
    : { digest: () => machine.digest?.() ?? new Uint8Array(0) };
}

function raise(error: unknown): never {
  throw error;
}

/** The size of the header of a state, which contains the number of commands that it covers. */
const headBytes = 4;

/** The chunks of a state after `count` commands, preceded by a header with that number. */
async function* withPosition(
  count: number,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const head = new Uint8Array(headBytes);
  new DataView(head.buffer).setUint32(0, count);
  yield head;
  yield* chunks;
}

/**
 * The chunks from `withPosition`, however they are split, without the header; `onPosition` receives its
 * number.
 */
async function* withoutPosition(
  chunks: AsyncIterable<Uint8Array>,
  onPosition: (count: number) => void,
): AsyncGenerator<Uint8Array, void> {
  const head = new Uint8Array(headBytes);
  let taken = 0;
  for await (const chunk of chunks) {
    const part = chunk.subarray(0, headBytes - taken);
    head.set(part, taken);
    taken += part.length;
    if (part.length > 0 && taken === headBytes) onPosition(new DataView(head.buffer).getUint32(0));
    if (chunk.length > part.length) yield chunk.subarray(part.length);
  }
}
