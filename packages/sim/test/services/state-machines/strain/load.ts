import { assert, at, type NodeId } from "@quorate/core";
import {
  decodeSessionCommand,
  decodeSessionResult,
  openSession,
  type Proposer,
} from "@quorate/runtime";
import { Violation } from "../../../../src/checking/checker.ts";
import { Draw } from "../../../../src/engine/draw.ts";
import {
  commandBytesMin,
  encodeCommand,
  keyCount,
  type KvQuery,
} from "../../../../src/whole/apps/kv-app.ts";
import type { Committed } from "../../../../src/whole/checkers/one-log.ts";
import { usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { AnyCall } from "../../../../src/whole/state-machines/clients.ts";
import type { Testbed } from "../../../../src/whole/state-machines/testbed.ts";
import type { GivenCall } from "../../../../src/whole/world/callers.ts";

/** How often each computer gets a read. */
const readEveryMs = 500;

/** Where writes are made, in turn, and how large they are. */
export interface Writers {
  readonly nodes: readonly NodeId[];
  readonly bytes: number;
  readonly inSessions: boolean;
}

/**
 * The callers of a group. A command is padded to its size only when it is proposed, so the history stays
 * small. `unpadded` makes the log match that history.
 */
export class Load {
  /** All calls, in order. */
  readonly calls: AnyCall[] = [];
  readonly #testbed: Testbed<KvQuery>;
  readonly #draw: Draw;
  readonly #consistency: "linearizable" | "lease";
  /** The session of each replica. A process that has started since then proposes without one. */
  readonly #sessions = new Map<Proposer, Proposer>();
  #writeCount = 0;
  #readAtMs = 0;

  constructor(testbed: Testbed<KvQuery>, seed: number, leaseReads = false) {
    this.#consistency = leaseReads ? "lease" : "linearizable";
    this.#testbed = testbed;
    this.#draw = new Draw(seed, 96);
  }

  /** Makes the reads that are due. */
  act(nowMs: number): void {
    if (nowMs < this.#readAtMs) return;
    this.#readAtMs = nowMs + readEveryMs;
    for (const node of this.#testbed.world.born) this.read(node);
  }

  read(node: NodeId): AnyCall {
    const query = { key: this.#draw.below(keyCount) };
    return this.#call(node, { call: { kind: "read", query, consistency: this.#consistency } });
  }

  async openSession(node: NodeId): Promise<void> {
    const { replica, clock } = this.#testbed.calleeOn(node);
    assert(replica !== undefined && clock !== undefined, "a session is opened in a process");
    this.#sessions.set(replica, await openSession(replica, { clock: clock.beside }));
  }

  /** Makes one write. */
  write({ nodes, bytes, inSessions }: Writers): AnyCall {
    const value = ++this.#writeCount;
    const command = encodeCommand({ kind: "put", key: value % keyCount, expected: 0, value }, 0);
    return this.#call(at(nodes, value % nodes.length), {
      call: { kind: "write", command, label: `put of ${bytes} bytes` },
      propose: (replica) => {
        const padded = new Uint8Array(Math.max(bytes, commandBytesMin)).fill(paddingOf(command));
        padded.set(command);
        const session = inSessions ? this.#sessions.get(replica) : undefined;
        return (session ?? replica).propose(padded);
      },
    });
  }

  /** Writes at random times during the next `ms`, whether or not earlier writes have ended. */
  offer(writers: Writers, perSecond: number, ms: number): void {
    const { timeline } = this.#testbed.world;
    for (let count = 0; count < (perSecond * ms) / 1000; count++) {
      timeline.add(this.#draw.below(ms * usPerMs), "call", () => this.write(writers));
    }
  }

  #call(node: NodeId, given: GivenCall<KvQuery>): AnyCall {
    const number = this.calls.length + 1;
    const request = { client: number, node, number, timeoutMs: 0, abortMs: 0 };
    const call = this.#testbed.call(request, given);
    this.calls.push(call);
    return call;
  }
}

/** The commands of a log that had an effect, without their padding and the headers of sessions. */
export function unpadded(log: readonly Committed[]): readonly Committed[] {
  return log.flatMap((entry) => {
    const decoded = decodeSessionCommand(entry.command);
    const outcome =
      decoded.kind === "plain"
        ? ({ kind: "applied", result: entry.result } as const)
        : decodeSessionResult(entry.result);
    if (!("command" in decoded) || outcome?.kind !== "applied") return [];
    const padded = decoded.command;
    const padding = paddingOf(padded);
    for (let offset = commandBytesMin; offset < padded.length; offset++) {
      if (padded[offset] === padding) continue;
      throw new Violation("I12", `byte ${offset} of the command at ${entry.index} has changed`);
    }
    return { ...entry, command: padded.slice(0, commandBytesMin), result: outcome.result };
  });
}

/** The byte with which a command is padded: the lowest of its value. */
function paddingOf(command: Uint8Array): number {
  return command[commandBytesMin - 1] ?? 0;
}
