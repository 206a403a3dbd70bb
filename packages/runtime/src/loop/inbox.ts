import {
  type AppendEntries,
  type AppendEntriesRejection,
  type AppendEntriesResponse,
  at,
  isMember,
  type Message,
  type MessageKind,
  type NodeId,
  RaftError,
  shown,
  type Term,
} from "@quorate/core";
import {
  type Call,
  decodeCall,
  decodeCallResult,
  decodeForward,
  decodeForwardResult,
  decodeSnapshotChunk,
  decodeSnapshotOffer,
  decodeSnapshotReceipt,
  type Forward,
  type Frame,
  readBatch,
} from "@quorate/wire";
import { methods } from "../calls/calls.ts";
import { refusalOfTerm } from "../calls/peer-requests.ts";
import type { Reply } from "../calls/proposal.ts";
import { noOptions } from "../options/call.ts";
import { isBacklogFull } from "../admission/follower-backlog.ts";
import type { TickSchedule } from "../time/idle.ts";
import type { Components } from "./components.ts";

/**
 * The kinds of message that the core must not receive directly from the network. It may learn of a
 * snapshot only once the state is stored, of a proposal only once that was admitted, and of a
 * leadership transfer only if that was requested through this replica.
 */
const withFrames: ReadonlySet<MessageKind> = new Set<MessageKind>([
  "install-snapshot",
  "propose",
  "transfer-leader",
]);

/** For so many election timeouts, a leader may contradict this node's log before this node stops. */
const contradictionTimeoutCount = 10;

/**
 * Processes the frames that arrive from other nodes, whether they are members or not yet known to
 * this node. A frame or message that is unacceptable is reported as an event and dropped. It
 * changes nothing, and does not affect the messages that came with it.
 */
export class Inbox {
  readonly #components: Components;
  readonly #schedule: TickSchedule | undefined;
  /**
   * The term whose leader has a log that contradicts this node's log, and when this node first
   * noticed.
   */
  #contradiction: { readonly term: Term; readonly sinceMs: number } | undefined;

  constructor(components: Components, schedule: TickSchedule | undefined) {
    this.#components = components;
    this.#schedule = schedule;
  }

  take(from: NodeId, frame: Frame): void {
    try {
      this.#take(from, frame);
    } catch (error) {
      this.#refuse(from, error);
    }
  }

  #take(from: NodeId, frame: Frame): void {
    if (from === this.#components.node.id) {
      throw new RaftError("stranger", `node ${from} sends to itself`);
    }
    const { calls, peers, gate, witnesses } = this.#components;
    const { sender, receiver } = this.#components.snapshots;
    switch (frame.type) {
      case "raft":
        this.#onMessages(from, frame.payload);
        break;
      case "forward":
        this.#checkMember(from);
        this.#onForward(from, decodeForward(frame.payload));
        break;
      case "forward-result": {
        const result = decodeForwardResult(frame.payload);
        calls.proposals.onResult(from, result);
        // Only the gate forwards commands of its own, to find out which ones a peer has.
        if (gate !== undefined) peers.requests.onResult(from, result);
        break;
      }
      case "call":
        this.#onCall(from, decodeCall(frame.payload));
        break;
      case "call-result":
        peers.requests.onResult(from, decodeCallResult(frame.payload));
        break;
      case "snapshot-offer":
        if (witnesses.own?.takesEntries === false) break;
        receiver.onOffer(from, decodeSnapshotOffer(frame.payload));
        break;
      case "snapshot-chunk":
        receiver.onChunk(from, decodeSnapshotChunk(frame.payload));
        break;
      case "snapshot-receipt":
        sender.onReceipt(from, decodeSnapshotReceipt(frame.payload));
        break;
      case "piece":
      case "piece-receipt":
        // `PacedNetwork` takes all that it can read.
        throw new RaftError("malformed", `a ${frame.type} frame cannot be read`);
      default:
        throw new RaftError(
          "unknown_message",
          `frames of type ${shown(frame.type)} end at the network`,
        );
    }
  }

  /**
   * Throws `stranger` unless `from` is a member. Only members may make requests, and the leader
   * knows all members.
   */
  #checkMember(from: NodeId): void {
    if (isMember(this.#components.node.confState, from)) return;
    throw new RaftError("stranger", `node ${from} is not a member of this group`);
  }

  #onMessages(from: NodeId, payload: Uint8Array): void {
    const { node, runs } = this.#components;
    const messages = readBatch(payload, runs);
    const { lastIndex } = node;
    for (let offset = 0; offset < messages.length; offset++) {
      try {
        this.#onMessage(from, at(messages, offset));
      } catch (error) {
        this.#refuse(from, error);
      }
    }
    if (node.lastIndex > lastIndex) this.#components.disk.buffers?.adoptFrame(payload, messages);
    this.#components.loop.wake();
  }

  #onMessage(from: NodeId, message: Message): void {
    if (message.from !== from) {
      throw new RaftError("stranger", `node ${from} sent a message of node ${message.from}`);
    }
    if (message.kind === "append-entries" || message.kind === "append-entries-response") {
      this.#onReplication(message);
    } else this.#onControl(message);
  }

  /** Takes one of the two kinds of message that every write causes. Only a few modules need to see them. */
  #onReplication(message: AppendEntries | AppendEntriesResponse): void {
    const { witnesses, leadership, instrumentation } = this.#components;
    if (witnesses.own?.ignores(message) === true) return;
    const isAppend = message.kind === "append-entries" && message.entries.length > 0;
    if (!isAppend || !this.#isBehind()) this.#step(message);
    if (message.kind === "append-entries") instrumentation?.onAppend(message.commitIndex);
    witnesses.onMessage(message);
    leadership.own.onMessage(message);
    this.#schedule?.onMessage?.(message);
  }

  /** Takes a message of any other kind. */
  #onControl(message: Message): void {
    if (withFrames.has(message.kind)) {
      throw new RaftError("invalid_message", `${message.kind} comes in frames of its own`);
    }
    const { network, state, calls, members, leadership, observer } = this.#components;
    const witness = this.#components.witnesses.own;
    // A silent leader starts no reads. The sender will repeat its request.
    if (message.kind === "read-index" && this.#components.loop.isSilent()) return;
    // A node whose state machine is far behind declines the leadership.
    if (message.kind === "timeout-now" && state.lag.isStalled) return;
    if (members.isFutile(message) || witness?.ignores(message) === true) return;
    if (message.kind === "append-entries-rejection") this.#stepRejection(message);
    else this.#step(message);
    this.#components.witnesses.onMessage(message);
    observer.onMessage(message);
    leadership.own.onMessage(message);
    network.promises.onMessage(message);
    calls.reads.onMessage(message);
    this.#schedule?.onMessage?.(message);
  }

  #stepRejection(rejection: AppendEntriesRejection): void {
    const wasProbing = this.#components.node.isProbing(rejection.from);
    this.#step(rejection);
    this.#components.network.onRejection(rejection, wasProbing);
  }

  /** Whether so much waits for the disk or the state machine that appends must be dropped. */
  #isBehind(): boolean {
    const { options, node, disk, state, calls } = this.#components;
    return (
      disk.queue.unpersistedBytes > options.unpersistedBytesMax ||
      isBacklogFull(node, state.backlog.bytes, options) ||
      calls.memory.isBehind
    );
  }

  /**
   * Passes a message to the core, and stops the replica if the message shows that this node has
   * lost acknowledged entries. Such a node must not vote: together with nodes that never had those
   * entries, it could elect a leader without them. Only members are believed, since a non-member
   * may be lying.
   */
  #step(message: Message): void {
    const { node } = this.#components;
    try {
      node.step(message);
    } catch (error) {
      if (error instanceof RaftError && isMember(node.confState, message.from)) {
        const isLost = error.code === "log_lost";
        if (isLost || (error.code === "diverged" && this.#lasts(message.term))) {
          this.#components.loop.fail(error);
        }
      }
      throw error;
    }
  }

  /**
   * Whether the leader of `term` has contradicted this node's log for so long that it must have a
   * majority. A deposed leader may also lack entries that this node knows to be committed, but it
   * soon steps down.
   */
  #lasts(term: Term): boolean {
    const { clock, electionTimeoutMs } = this.#components.options;
    const now = clock.now();
    if (this.#contradiction?.term !== term) this.#contradiction = { term, sinceMs: now };
    return now - this.#contradiction.sinceMs > contradictionTimeoutCount * electionTimeoutMs;
  }

  #onCall(from: NodeId, call: Call): void {
    const { peers, gate, witnesses, digests } = this.#components;
    if (call.method === methods.tellDigests) return digests.onTold(from, call.payload);
    if (call.method === methods.extendCall) return peers.calls.onExtended(from, call);
    if (call.method === methods.abandonCall) return peers.calls.onAbandoned(from, call);
    // A joining node is asked some things before it knows the members: any node may ask how far it has
    // applied, whether it knows witnesses and which commands it has, and its leader may ask its companion.
    if (call.method === methods.askApplied) return peers.reports.onCall(from, call);
    if (call.method === methods.askWitness) return witnesses.onCall(from, call);
    if (call.method === methods.listCommands && gate !== undefined) return gate.onCall(from, call);
    const isForCompanion = call.method === methods.askCompanion;
    if (!isForCompanion || from !== this.#components.node.leader) this.#checkMember(from);
    if (peers.companions.some((companion) => companion.onCall(from, call))) return;
    peers.calls.onCall(from, call);
  }

  #onForward(from: NodeId, { requestId, command, timeoutMs, term }: Forward): void {
    const { requests } = this.#components.peers;
    const { proposals } = this.#components.calls;
    if (!requests.isNew(from, "forward", requestId)) return;
    const reply: Reply = (result) => {
      requests.answerForward(from, requestId, result);
      if (!(result instanceof RaftError)) this.#components.leadership.notifier?.onAnswered();
    };
    const refusal =
      refusalOfTerm(term, this.#components.node.term) ?? this.#components.witnesses.own?.refusal();
    if (refusal === undefined) proposals.submit(command, timeoutMs, noOptions, reply, reply, from);
    else reply(refusal);
  }

  /**
   * Reports the `RaftError` for which a frame or message from `from` is dropped. Any other error
   * means a broken invariant, and is thrown again.
   */
  #refuse(from: NodeId, error: unknown): void {
    if (!(error instanceof RaftError)) throw error;
    this.#components.events.refuse(from, error);
  }
}
