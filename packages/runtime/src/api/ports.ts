import type { NodeId } from "@quorate/core";
import type { Frame, Origin } from "@quorate/wire";
import type { UsedCertificate } from "./certificate.ts";

export type { Disk, DiskFile } from "@quorate/wal";

/** The source of time and timers for a replica. Its methods are synchronous, and must not throw. */
export interface Clock {
  /** Monotonic time in milliseconds, from an arbitrary origin; may have a fraction. */
  now(): number;
  /**
   * The time of day in milliseconds since 1970 (UTC), according to this machine. It may jump forward or back
   * at any time. Comparing it with `now` reveals that the machine was suspended, since many monotonic clocks
   * stand still meanwhile; otherwise both advance at the same rate.
   */
  wall(): number;
  /** Calls `callback` once, at least `delayMs` from now. Cancelling a timer that has fired does nothing. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /**
   * Calls `callback` as soon as the events that are already waiting have been handled, so that work which
   * arrives together is handled together. Adds no other delay.
   */
  defer(callback: () => void): void;
  /**
   * Returns a function that runs `work` in the asynchronous context of the code that is running now, as
   * `AsyncLocalStorage.snapshot` does. Without this method, the state machine and listeners may run in the
   * context of any caller. On Node.js, write `captureContext: () => AsyncLocalStorage.snapshot()`.
   */
  captureContext?(): <Result>(work: () => Result) => Result;
  /** Whether this is the clock of a test or a simulation, in which costly checks run. @internal */
  readonly isForTests?: boolean;
}

/** A timer that can be cancelled. */
export interface Timer {
  cancel(): void;
  /**
   * Sets whether this timer keeps the process alive, which a new timer does. A clock need not offer
   * this method.
   */
  keepAlive?(keeps: boolean): void;
}

/**
 * Random numbers: unpredictable in production, drawn from the seed in a simulation. They must differ at
 * every start, or a replica can take a late answer to its earlier run for the answer to a new read or
 * proposal. `uint32` must not throw.
 */
export interface Random {
  /** A uniform integer in `[0, 2^32)`. */
  uint32(): number;
}

/** Another node of the group, as the group knows it. */
export interface Peer {
  readonly id: NodeId;
  /** The peer's address, in the network's own notation. Empty if it is not known. */
  readonly address: string;
  /** The 16 bytes that identify the peer's log. Undefined until the group has learned them. */
  readonly incarnation: Uint8Array | undefined;
}

/** What a node says about itself when it connects. */
export interface Introduction {
  readonly id: NodeId;
  /** The address at which the node says it can be reached. Empty if it gives none. */
  readonly address: string;
  readonly incarnation: Uint8Array;
  /** The origin of the node's group. Undefined if the node's log does not record one yet. */
  readonly origin?: Origin | undefined;
}

/**
 * Carries frames between the replicas of a group. It may lose, repeat and reorder frames, but never
 * alters one or mistakes its sender: identity was proved when the connection was made. What was
 * sent to one run of a replica never reaches a later run, which would not recognize a forwarded
 * command that it has already taken.
 *
 * A network must carry frames of up to 6.5 MiB, as a command may travel whole. If one entry cannot
 * reach a majority, the group commits nothing after it. With other options, the size is 2 MiB, plus twice
 * `raft.messageBytesMax`, plus the greater of 1 MiB and `raft.commandBytesMax`. A command's result and a
 * chunk of a snapshot may also travel in one frame each.
 *
 * Which nodes the network connects with depends on what this node knows of its group, which may be
 * out of date:
 *
 * - A *peer* is connected in both directions. It must present the log that the group knows it by.
 *   Otherwise it is refused as `wrong_identity`, since it may have made promises that it no longer
 *   remembers.
 * - A *removed* node is always refused as `removed`, which tells it that it was removed.
 * - Any other node of the same cluster is *unknown*. A limited number of these may connect, and
 *   they are then connected in both directions: they may have joined in the meantime.
 *
 * Groups can have the same name and begin apart: each has an *origin* of its own. Both sides refuse
 * a node of another origin, unless it presents the log by which the group knows it.
 *
 * A replica ignores a request that 8,192 later ones of the same sender have overtaken, and that call times
 * out. A network that looks into frames must carry the types 4 to 11 of `packages/wire/FORMAT.md`, and 13
 * between hosts; only a subclass of `TcpNetwork` is given others. A `raft` frame has at least one message.
 * A frame of more than 16 KiB, such as an append, can travel in fragments (*pieces*) inside `call` frames, so that
 * heartbeats can pass it.
 */
export interface Network {
  /**
   * Starts to deliver to `receiver`. Called once, before anything is sent. `incarnation` identifies the log
   * of this node: 16 bytes, drawn when the log was created. Peers that knew another one may refuse this
   * node. From now on, the network connects and reconnects by itself.
   */
  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void>;
  /**
   * Queues one encoded frame, given in `chunks`, for the peer `to`. Returns false if the frame was
   * dropped because the peer is not connected or its queue is full. An empty queue must take the
   * largest frame. Never waits and never throws.
   *
   * The caller must not change the bytes until the network calls `onSent`. The network need not
   * call `onSent` at all. It may call it at most once, and only for a frame that it has accepted.
   */
  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean;
  /**
   * Finds out whether the machine of `peer` still answers, even if its process is busy. Resolves to false if
   * it has not answered within `timeoutMs` milliseconds, or cannot be reached. Never rejects. A network that
   * cannot tell leaves this out.
   */
  answers?(peer: NodeId, timeoutMs: number): Promise<boolean>;
  /** Bytes that were accepted for `peer` but not sent yet. A network that cannot tell leaves this out. */
  queuedBytes?(peer: NodeId): number;
  /**
   * Returns the certificates on which the network's connections depend. A network that uses none
   * leaves this method out.
   */
  certificates?(): readonly UsedCertificate[];
  /**
   * Whether only small packets seem to reach `peer`, so that large frames take long. A network that cannot
   * tell leaves this out.
   */
  isNarrow?(peer: NodeId): boolean;
  /**
   * Replaces the set of peers; this node itself is ignored. May be called at any time, even before `open`.
   * Until the first call, the peers are those that the network was created with. Never throws: an address
   * that cannot be parsed counts as unknown. The receiver hears of no consequences before this returns.
   *
   * A peer that is left out, or removed, is disconnected within moments, but what is sent to it until then
   * still goes out, so that it can learn what became of it.
   */
  setPeers(peers: readonly Peer[]): void;
  /**
   * Replaces the set of removed nodes, which takes precedence over the set of peers. The rules of
   * `setPeers` apply to this method too.
   */
  setRemoved(ids: readonly NodeId[]): void;
  /**
   * Sets the origin of this node's group, as soon as the log records it. The rules of `setPeers`
   * apply to this method too. A network that leaves it out cannot tell groups of the same name
   * apart.
   */
  setOrigin?(origin: Origin): void;
  /**
   * Declares, before `open`, that this node is a host of many groups and must not connect with a
   * plain replica. A network that can never meet one leaves this method out.
   *
   * @internal
   */
  setHost?(): void;
  /**
   * Whether the network carries frames of the types `piece` and `piece-receipt`. A user's network may know
   * only older types, so pieces otherwise travel inside `call` frames.
   *
   * @internal
   */
  carriesPieces?(): boolean;
  /**
   * Drops the `raft` frames that wait in line for `peer` and have not begun to leave.
   *
   * @internal
   */
  dropAppends?(peer: NodeId): void;
  /**
   * Stops delivering, and frees everything once what was sent has left, or would take too long to leave.
   * May be called twice.
   */
  close(): Promise<void>;
}

/** Receives what the network delivers. */
export interface Receiver {
  /**
   * Called with a whole frame whose checksum has been verified. The receiver owns the payload from
   * now on.
   */
  onFrame(from: NodeId, frame: Frame): void;
  /**
   * A connection to `peer` was made: frames sent from now on may arrive. `incarnation` identifies
   * the log of the node that answered, if the network can tell.
   */
  onConnected(peer: NodeId, incarnation?: Uint8Array): void;
  /** The connection to `peer` was lost: frames sent before may be lost. */
  onDisconnected(peer: NodeId, reason: string): void;
  /** No connection to `peer` could be made; another attempt follows. A network need not report this. */
  onConnectFailed?(peer: NodeId, reason: string): void;
  /**
   * Called when the process of `peer` has ended, as far as its machine can tell: all connections
   * with the peer were lost, in both directions, and its address refuses new ones. Reported at
   * every attempt to connect.
   *
   * Anything between the two machines may refuse a connection without knowing about the process, so
   * this call is a reason to ask the other members, not a fact. A network that cannot tell leaves
   * it out.
   */
  onPeerGone?(peer: NodeId): void;
  /**
   * Called when the node `by` has refused this node because the group has removed it. Reported at
   * every attempt to connect.
   */
  onRemoved(by: NodeId): void;
  /**
   * A node connected and said something about itself that `setPeers` did not: it is unknown, or has moved,
   * or the group has not learned its incarnation. The network uses the new information from then on.
   */
  onPeerSeen(node: Introduction): void;
  /** Called when a node was refused, or would have to be, because its group has another origin. */
  onForeignSeen?(node: Introduction): void;
}
