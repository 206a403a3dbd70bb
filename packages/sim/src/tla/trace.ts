import {
  assert,
  type Entry,
  isUpToDate,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  RaftError,
  type RaftOptions,
  type Ready,
  type Status,
} from "@quorate/core";
import type { Observer } from "../checking/checker.ts";
import { MessageBag } from "./message-bag.ts";
import { isSpoken, Numbering, type TlaSpoken } from "./numbering.ts";
import { TraceBuffer } from "./trace-buffer.ts";
import { TraceWriter } from "./trace-writer.ts";
import { TracedNode } from "./traced-node.ts";

/** The options for a TLC trace. */
export interface TlaTraceOptions {
  /** The options of all nodes; `preVote` must be false. */
  readonly raft: RaftOptions;
  /** Called by `finish` with each line of the trace, without a line break. */
  readonly write: (line: string) => void;
}

/**
 * The number of the first line. All numbers have the same number of digits, so that sorting lines as text
 * keeps their order.
 */
const firstLine = 1_000_000_001;

/**
 * Writes a run in the vocabulary of etcd/raft's trace specification, so that TLC can check whether the
 * specification allows it.
 *
 * Nothing is written before `finish`: only then is it known what survived a crash, and what was repeated.
 *
 * Each line is `{"tag":"trace","line":…,"event":{…}}`. An event has one of the specification's names, `nid`,
 * `state`, `role`, `log` (the last index), `conf`, and perhaps `msg`. The trace is faithful despite these
 * differences:
 *
 * - Terms are larger by 1, and indexes by the number of voters, since the specification's logs begin with a
 *   committed entry for each voter. Terms and indexes are only compared, so the shift is harmless.
 * - A node's own vote or acknowledgement is a message to itself, which arrives when its disk has it.
 * - A Ready appears where the host took it, and is omitted if a crash came before the disk finished it.
 * - An append's commit index is limited to the end of its entries, as the receiver limits it.
 * - Heartbeats appear where they were created, since they carry the commit index of that moment.
 * - A duplicated request appears as sent twice. A duplicated answer changes nothing, and is omitted.
 * - A request for a vote that is refused out of loyalty to a leader (thesis §4.2.3) is omitted as if lost.
 * - A heartbeat response to an old leader appears as a rejection. Neither conveys more than its term.
 * - A commit notice appears as an empty append whose acknowledgement never arrives.
 * - Forwarded commands and reads are omitted. Every command that a leader appends is a `Replicate`.
 *
 * A trace ends where the specification cannot express the run. `stopped` gives the reason, and so does a
 * last line with that tag, which TLC ignores. That happens in these cases:
 *
 * - A crash has lost something that others had heard of: an append that was sent before the leader's disk
 *   was done (thesis §10.2.1), or an unsynced commit index. About a quarter of the runs with faults end so.
 * - A message that the specification lacks, such as the answer to a forwarded read, has changed a node.
 * - The configuration has changed, or a node was running before the trace began.
 *
 * A program records a run like this:
 *
 * ```ts
 * import { simulate, TlaTrace } from "quorate/sim";
 *
 * let trace: TlaTrace | undefined;
 * try {
 *   simulate(17, {
 *     raft: { preVote: false },
 *     observe: (plan) => [(trace = new TlaTrace({ raft: plan.options, write: console.log }))],
 *   });
 * } finally {
 *   trace?.finish();
 * }
 * ```
 *
 * To check the trace, put `tla2tools.jar`, `CommunityModules-deps.jar`, and `etcdraft.tla`,
 * `Traceetcdraft.tla` and `Traceetcdraft.cfg` from etcd/raft into one folder, and run TLC:
 *
 * ```sh
 * JSON=run-tla.ndjson java -XX:+UseParallelGC -cp tla2tools.jar:CommunityModules-deps.jar \
 *   tlc2.TLC -config Traceetcdraft.cfg Traceetcdraft.tla -lncheck final
 * ```
 *
 * A few hundred lines take seconds, and the time grows faster than their number, so `MAX_TRACE` limits how
 * many are read. If `TraceMatched` is violated, the last `l` of the counterexample is the line that TLC could
 * not follow.
 */
export class TlaTrace implements Observer {
  readonly #write: (line: string) => void;
  readonly #buffer = new TraceBuffer();
  readonly #bag = new MessageBag();
  readonly #nodes = new Map<NodeId, TracedNode>();
  #writer: TraceWriter | undefined;
  /** A step whose cause is not known yet. */
  #step: { readonly before: Status; readonly after: Status } | undefined;
  #stopped: string | undefined;
  #isFinished = false;

  /** Throws `invalid_options` for a run with pre-vote, which the specification does not have. */
  constructor({ raft, write }: TlaTraceOptions) {
    if (raft.preVote !== false) {
      const why = "the TLA+ specification has no pre-vote: trace a run with preVote: false";
      throw new RaftError("invalid_options", why);
    }
    this.#write = write;
  }

  /**
   * If the trace ends before the run does, the reason: what happened next is unknown to the specification.
   */
  get stopped(): string | undefined {
    return this.#stopped;
  }

  started(status: Status, log: readonly Entry[]): void {
    this.#settle();
    if (this.#stopped !== undefined) return;
    const node = this.#nodes.get(status.id);
    if (node === undefined) {
      this.#begin(status, log);
    } else if (node.restart(status, log)) {
      this.#writer?.writeRestart(status);
    } else {
      this.#stop(`node ${status.id} lost in a crash what others had heard of`);
    }
  }

  #begin(status: Status, log: readonly Entry[]): void {
    if (log.length > 0 || status.term > 0) {
      this.#stop(`node ${status.id} ran before the trace began`);
      return;
    }
    this.#writer ??= new TraceWriter(new Numbering(status.voters), this.#buffer, this.#bag);
    this.#writer.writeBootstrap(status.id);
    this.#nodes.set(status.id, new TracedNode(status, log));
  }

  crashed(node: NodeId): void {
    this.#settle();
    this.#nodes.get(node)?.crash();
  }

  stepped(before: Status, after: Status): void {
    this.#settle();
    this.#step = { before, after };
  }

  appended(status: Status, log: readonly Entry[], after: LogIndex): void {
    this.#nodes.get(status.id)?.append(log, after);
    if (log.slice(after).some(({ kind }) => kind === "conf-change")) {
      this.#stop(`node ${status.id} appended a change of the configuration`);
    }
  }

  truncated(before: Status, _after: Status, removed: readonly Entry[]): void {
    this.#tell(before.id, (node) => node.truncate(removed.length));
  }

  received(before: Status, after: Status, message: Message): void {
    const step = this.#step;
    assert(step?.after === after, "what a node receives makes it step");
    this.#step = undefined;
    if (message.kind === "request-vote-response" && before.commitIndex < after.commitIndex) {
      this.#stop(`node ${after.id} learned what is committed from a refusal`);
    }
    this.#tell(after.id, (node, writer) => {
      const isHeard = isSpoken(message) && !isLost(before, after, message);
      const copy = isHeard ? this.#bag.take(message) : undefined;
      if (copy?.mark.isLost === true) {
        this.#stop(`node ${message.from} lost in a crash what others had heard of`);
      } else if (isHeard && copy !== undefined) {
        writer.writeReceived(node, { before, after }, message, copy);
      } else if (message.kind === "propose" || isQuiet(before, after)) {
        writer.writeStep(node, before, after);
      } else {
        this.#stop(`node ${node.id} was moved by a ${message.kind} that the specification lacks`);
      }
      node.status = after;
      writer.keepMoment(node);
    });
  }

  readied(status: Status, ready: Ready): void {
    this.#settle();
    this.#tell(status.id, (node, writer) => {
      const reason = writer.writeReady(node, ready);
      if (reason !== undefined) this.#stop(reason);
    });
  }

  sent(message: Message): void {
    this.#settle();
    if (message.kind === "install-snapshot" || message.kind === "timeout-now") {
      this.#stop(`node ${message.from} sent a ${message.kind}`);
    }
    // A vote request waits for the disk, and so does the candidate's vote for itself.
    if (message.kind !== "request-vote") return;
    this.#tell(message.from, (node, writer) => {
      if (node.status.term === message.term) writer.writeOwnVote(node);
    });
  }

  /**
   * Writes the trace; later calls have no effect. Must be called when the run has ended, in whatever way. If
   * the trace was `stopped`, an additional last line with a different tag gives the reason.
   */
  finish(): void {
    this.#settle();
    if (this.#isFinished) return;
    this.#isFinished = true;
    for (const node of this.#nodes.values()) node.finish();
    let line = firstLine;
    for (const event of this.#buffer.events()) {
      const { message, prop, ...rest } = event;
      this.#write(JSON.stringify({ tag: "trace", line, event: { ...rest, msg: message, prop } }));
      line += 1;
    }
    if (this.#stopped !== undefined) {
      this.#write(JSON.stringify({ tag: "stopped", line, reason: this.#stopped }));
    }
  }

  /** Writes the pending step. Nothing turned out to be its cause, so the node took it by itself. */
  #settle(): void {
    const step = this.#step;
    if (step === undefined) return;
    this.#step = undefined;
    const { before, after } = step;
    this.#tell(after.id, (node, writer) => {
      writer.writeStep(node, before, after);
      node.status = after;
      writer.keepMoment(node);
    });
  }

  /** Calls `act` to write about a node, unless the trace was stopped. */
  #tell(id: NodeId, act: (node: TracedNode, writer: TraceWriter) => void): void {
    const node = this.#nodes.get(id);
    if (this.#stopped !== undefined || node === undefined || this.#writer === undefined) return;
    act(node, this.#writer);
  }

  #stop(reason: string): void {
    this.#stopped ??= reason;
  }
}

/**
 * Whether a message that arrived counts as lost in the specification: a vote request that a node ignores
 * because it follows a leader, whereas the specification would grant the vote. The message changes nothing,
 * and nobody needs the answer.
 */
function isLost(before: Status, after: Status, message: TlaSpoken): boolean {
  if (message.kind !== "request-vote") return false;
  if (message.term > after.term) return true;
  const isRefused = message.term === before.term && before.vote === none && after.vote === none;
  return isRefused && isUpToDate(message.last, before.last);
}

/** Whether nothing happened, except perhaps that a node stopped campaigning or leading. */
function isQuiet(before: Status, after: Status): boolean {
  if (before.term !== after.term || before.vote !== after.vote) return false;
  if (before.last.index !== after.last.index || before.last.term !== after.last.term) return false;
  if (before.commitIndex !== after.commitIndex) return false;
  if (after.role !== "leader") return true;
  const matches = ({ progress }: Status): string =>
    progress.map(({ matchIndex }) => matchIndex).join();
  return before.role === "leader" && matches(before) === matches(after);
}
