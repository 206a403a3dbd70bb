import {
  at,
  isMember,
  type Message,
  type MessageKind,
  type NodeId,
  RaftError,
  type RaftNode,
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
  type Runs,
} from "@quorate/wire";
import type { ApplySurvey, SurveyListener } from "../calls/apply-survey.ts";
import { type Calls, methods } from "../calls/calls.ts";
import type { CompanionLink } from "../calls/companion-link.ts";
import type { Digests } from "../digests/digests.ts";
import type { Events } from "../observe/events.ts";
import type { Forwarding } from "../calls/forwarding.ts";
import type { Proposals } from "../calls/proposals.ts";
import type { SnapshotReceiver } from "../snapshots/receiver.ts";
import type { SnapshotSender } from "../snapshots/sender.ts";
import type { CommandBuffers } from "../state/command-buffers.ts";
import type { CommandGate } from "../versions/gate.ts";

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

/** The dependencies of `Inbox`. */
export interface InboxDeps {
  readonly node: RaftNode;
  /**
   * Receives the encoded records of the entries that arrive, so that they need not be encoded
   * again.
   */
  readonly runs: Runs;
  readonly buffers: CommandBuffers | undefined;
  readonly events: Events;
  readonly forwarding: Forwarding;
  readonly proposals: Proposals;
  readonly calls: Calls;
  readonly companions: readonly Pick<CompanionLink<never, unknown>, "onCall" | "onResult">[];
  readonly gate: CommandGate | undefined;
  readonly survey: ApplySurvey;
  readonly leadership: SurveyListener;
  readonly digests: Digests;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  /** Called for each message that was accepted. */
  onMessage(message: Message): void;
  /** Whether so much waits for the disk or the state machine that appends must be dropped. */
  isBehind(): boolean;
  /** Whether the state machine is so far behind that this node declines a transfer of leadership. */
  isStalled(): boolean;
  /**
   * Whether this node is a leader that starts no reads. It drops requests for a read index, which
   * their senders will repeat.
   */
  isSilent(): boolean;
  /**
   * Whether `message` belongs to a candidacy that would found a second group beside the existing
   * one.
   */
  isFutile(message: Message): boolean;
  /** Whether the node that forwarded a command may still be told its outcome. */
  maySend(): boolean;
  /** Called when the result of a forwarded command was given to the network. */
  onAnswered(): void;
  /** Returns the monotonic time in milliseconds. */
  now(): number;
  /** How long a leader may contradict this node's log before this node stops, in milliseconds. */
  readonly contradictionMsMax: number;
  /**
   * Called when entries that this node has acknowledged are gone from its disk, or the group has
   * different entries in their place.
   */
  onLogLost(error: RaftError): void;
  /** Schedules a pump, because the core has new work. */
  wake(): void;
}

/**
 * Processes the frames that arrive from other nodes, whether they are members or not yet known to
 * this node. A frame or message that is unacceptable is reported as an event and dropped. It
 * changes nothing, and does not affect the messages that came with it.
 */
export class Inbox {
  readonly #deps: InboxDeps;
  /**
   * The term whose leader has a log that contradicts this node's log, and when this node first
   * noticed.
   */
  #contradiction: { readonly term: Term; readonly sinceMs: number } | undefined;

  constructor(deps: InboxDeps) {
    this.#deps = deps;
  }

  /** Processes one frame. */
  take(from: NodeId, frame: Frame): void {
    try {
      this.#take(from, frame);
    } catch (error) {
      this.#refuse(from, error);
    }
  }

  #take(from: NodeId, frame: Frame): void {
    if (from === this.#deps.node.id) {
      throw new RaftError("stranger", `node ${from} sends to itself`);
    }
    const { proposals, calls, gate, sender, receiver } = this.#deps;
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
        proposals.onResult(from, result);
        gate?.onResult(from, result);
        break;
      }
      case "call":
        this.#onCall(from, decodeCall(frame.payload));
        break;
      case "call-result": {
        const result = decodeCallResult(frame.payload);
        calls.onResult(from, result);
        if (this.#deps.survey.onResult(from, result, this.#deps.leadership)) this.#deps.wake();
        for (const companion of this.#deps.companions) companion.onResult(from, result);
        gate?.onResult(from, result);
        break;
      }
      case "snapshot-offer":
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
    if (isMember(this.#deps.node.confState, from)) return;
    throw new RaftError("stranger", `node ${from} is not a member of this group`);
  }

  #onMessages(from: NodeId, payload: Uint8Array): void {
    const { node, runs, buffers } = this.#deps;
    const messages = readBatch(payload, runs);
    const { lastIndex } = node;
    for (let offset = 0; offset < messages.length; offset++) {
      try {
        this.#onMessage(from, at(messages, offset));
      } catch (error) {
        this.#refuse(from, error);
      }
    }
    if (node.lastIndex > lastIndex) buffers?.adoptFrame(payload, messages);
    this.#deps.wake();
  }

  #onMessage(from: NodeId, message: Message): void {
    if (message.from !== from) {
      throw new RaftError("stranger", `node ${from} sent a message of node ${message.from}`);
    }
    if (withFrames.has(message.kind)) {
      throw new RaftError("invalid_message", `${message.kind} comes in frames of its own`);
    }
    if (message.kind === "read-index" && this.#deps.isSilent()) return;
    if (message.kind === "timeout-now" && this.#deps.isStalled()) return;
    if (this.#deps.isFutile(message)) return;
    const isAppend = message.kind === "append-entries" && message.entries.length > 0;
    if (!isAppend || !this.#deps.isBehind()) this.#step(message);
    this.#deps.onMessage(message);
  }

  /**
   * Passes a message to the core, and stops the replica if the message shows that this node has
   * lost acknowledged entries. Such a node must not vote: together with nodes that never had those
   * entries, it could elect a leader without them. Only members are believed, since a non-member
   * may be lying.
   */
  #step(message: Message): void {
    const { node } = this.#deps;
    try {
      node.step(message);
    } catch (error) {
      if (error instanceof RaftError && isMember(node.confState, message.from)) {
        const isLost = error.code === "log_lost";
        if (isLost || (error.code === "diverged" && this.#lasts(message.term))) {
          this.#deps.onLogLost(error);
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
    const now = this.#deps.now();
    if (this.#contradiction?.term !== term) this.#contradiction = { term, sinceMs: now };
    return now - this.#contradiction.sinceMs > this.#deps.contradictionMsMax;
  }

  #onCall(from: NodeId, call: Call): void {
    if (call.method === methods.tellDigests) {
      this.#deps.digests.onTold(from, call.payload);
      return;
    }
    if (call.method === methods.extendCall) {
      this.#deps.calls.onExtended(from, call);
      return;
    }
    if (call.method === methods.abandonCall) {
      this.#deps.calls.onAbandoned(from, call);
      return;
    }
    // A joining node is asked three things before it knows the members: any node may ask how far it
    // has applied and which commands it has, and its leader may ask its companion.
    if (call.method === methods.askApplied) {
      this.#deps.survey.onCall(from, call, this.#deps.leadership);
      return;
    }
    if (call.method === methods.listCommands && this.#deps.gate !== undefined) {
      this.#deps.gate.onCall(from, call);
      return;
    }
    const isForCompanion = call.method === methods.askCompanion;
    if (!isForCompanion || from !== this.#deps.node.leader) this.#checkMember(from);
    if (this.#deps.companions.some((companion) => companion.onCall(from, call))) return;
    this.#deps.calls.onCall(from, call);
  }

  #onForward(from: NodeId, { requestId, command, timeoutMs }: Forward): void {
    const { forwarding, proposals } = this.#deps;
    if (!forwarding.isNew(from, requestId)) return;
    proposals.submitRemote(from, command, timeoutMs, (result) => {
      if (this.#deps.maySend()) forwarding.answer(from, requestId, result);
      if (!(result instanceof RaftError)) this.#deps.onAnswered();
    });
  }

  /**
   * Reports the `RaftError` for which a frame or message from `from` is dropped. Any other error
   * means a broken invariant, and is thrown again.
   */
  #refuse(from: NodeId, error: unknown): void {
    if (!(error instanceof RaftError)) throw error;
    this.#deps.events.refuse(from, error);
  }
}
