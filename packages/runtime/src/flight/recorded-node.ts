import {
  at,
  type ConfChange,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  RaftNode,
  type RaftOptions,
  type ReadId,
  type Ready,
  type Snapshot,
} from "@quorate/core";
import { failureText } from "./file.ts";
import { FlightRecorder } from "./recorder.ts";
import { codes } from "./input-code.ts";

/**
 * A node that records all its inputs, so that they can be replayed: see `FlightRecorder`. Otherwise it
 * behaves exactly like a plain node.
 */
export class RecordedNode extends RaftNode {
  readonly #recorder: FlightRecorder;

  /** Like the constructor of `RaftNode`, with `bytes` of memory for the recording. */
  constructor(id: NodeId, peers: readonly NodeId[], options: RaftOptions, bytes: number) {
    super(id, peers, withoutHolding(options));
    this.#recorder = new FlightRecorder(this, bytes);
  }

  /** The recent inputs of this node, as a file; `failure` says how it failed, if it did. */
  flightRecord(failure?: Error): Uint8Array {
    return this.#recorder.dump(failure && failureText(failure));
  }

  override tick(): void {
    this.#recorder.plain(codes.tick);
    super.tick();
  }

  override propose(data: Uint8Array): LogIndex {
    this.#recorder.propose(data.length);
    return super.propose(data);
  }

  override step(message: Message): void {
    this.#recorder.step(message);
    super.step(message);
  }

  override readIndex(): ReadId {
    this.#recorder.plain(codes.readIndex);
    return super.readIndex();
  }

  /** @internal */
  override readIndexInTerm(): ReadId {
    this.#recorder.plain(codes.readIndexInTerm);
    return super.readIndexInTerm();
  }

  override proposeChange(change: ConfChange): LogIndex {
    this.#recorder.proposeChange(change);
    return super.proposeChange(change);
  }

  override transferLeadership(to: NodeId = none): NodeId {
    this.#recorder.numbered(codes.transferLeadership, to);
    return super.transferLeadership(to);
  }

  /** @internal */
  override abandonTransfer(): void {
    this.#recorder.plain(codes.abandonTransfer);
    super.abandonTransfer();
  }

  override stepDown(): void {
    this.#recorder.plain(codes.stepDown);
    super.stepDown();
  }

  override forgetLeader(): NodeId {
    this.#recorder.plain(codes.forgetLeader);
    return super.forgetLeader();
  }

  override announceCommit(): void {
    this.#recorder.plain(codes.announceCommit);
    super.announceCommit();
  }

  override campaign(): void {
    this.#recorder.plain(codes.campaign);
    super.campaign();
  }

  override reportUnreachable(peer: NodeId): void {
    this.#recorder.numbered(codes.reportUnreachable, peer);
    super.reportUnreachable(peer);
  }

  override reportSnapshot(peer: NodeId, ok: boolean): void {
    this.#recorder.reportSnapshot(peer, ok);
    super.reportSnapshot(peer, ok);
  }

  override compact(snapshot: Snapshot, index: LogIndex = snapshot.index): void {
    this.#recorder.compact(snapshot, index);
    super.compact(snapshot, index);
  }

  override ready(): Ready {
    this.#recorder.ready();
    return super.ready();
  }

  override accept(ready: Ready): void {
    this.#recorder.accept(ready);
    super.accept(ready);
    this.#recorder.accepted();
    this.#noteLengths(ready);
  }

  override persisted(number: number): void {
    this.#recorder.numbered(codes.persisted, number);
    super.persisted(number);
  }

  override applied(index: LogIndex): void {
    this.#recorder.numbered(codes.applied, index);
    super.applied(index);
  }

  /** How much fits into a message depends on the lengths of entries, including that of the next one. */
  #noteLengths({ messages }: Ready): void {
    for (let offset = 0; offset < messages.length; offset++) {
      const message = at(messages, offset);
      if (message.kind !== "append-entries") continue;
      const first = message.prev.index + 1;
      const { from } = this.#recorder;
      if (first >= from) continue;
      // Those of the message are not asked for again: old entries are made anew each time.
      const next = first + message.entries.length;
      this.#recorder.lengths(
        next < from
          ? message.entries.concat(this.entries(next, next))
          : message.entries.slice(0, from - first),
      );
    }
  }
}

/** A replica lets messages wait for its disk by itself, so a flight record has no place for held ones. */
function withoutHolding(options: RaftOptions | undefined): RaftOptions | undefined {
  return options?.holdMessages === true ? { ...options, holdMessages: false } : options;
}

/** A node that records its inputs in `recorderBytes` of memory, or a plain one if that is 0. */
export function newNode(id: NodeId, options: RaftOptions, recorderBytes: number): RaftNode {
  return recorderBytes === 0
    ? new RaftNode(id, [], withoutHolding(options))
    : new RecordedNode(id, [], options, recorderBytes);
}

/** The recording of `node`, if it has one: see `RecordedNode.flightRecord`. */
export function flightRecordOf(node: RaftNode, failure?: Error): Uint8Array | undefined {
  return node instanceof RecordedNode ? node.flightRecord(failure) : undefined;
}
