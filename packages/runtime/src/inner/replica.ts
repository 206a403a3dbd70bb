import { type LogIndex, type NodeId, RaftError } from "@quorate/core";
import type { Disk } from "@quorate/wal";
import type { FileWatch } from "../api/file-watch.ts";
import type { Clock } from "../api/ports.ts";
import type { ReplicaObserver } from "../api/replica-observer.ts";
import type { CallOptions, Replica, SnapshotTaken } from "../api/replica.ts";
import { defaultCallTimeoutMs } from "../options/call.ts";
import type { Background } from "../time/background-task.ts";
import type { InstanceLife } from "./life.ts";
import { version } from "./version.ts";

/**
 * What sessions, typed state, forming, hosts and the store need of a replica beyond its published interface.
 * Every member is optional, since a replica may run on another thread or host, or be a user's own object.
 */
export interface InnerReplica {
  /** The option `callTimeoutMs`. */
  readonly callTimeoutMs?: number | undefined;
  /** The option `raft.commandBytesMax`. */
  readonly commandBytesMax?: number | undefined;
  /** Where the store or the host around the replica reports work that has no caller. */
  readonly background?: Background | undefined;
  /** Present if the disk is one on which deleted files are noticed. */
  readonly fileWatch?: FileWatch | undefined;
  /** Present if the replica is that of an instance, in a group that forms itself. */
  readonly life?: InstanceLife | undefined;
  /** Present if the replica is a host's, and so may send its calls to other hosts. */
  readonly localCopy?: LocalCopy | undefined;
  /** What the program gave as the state machine of a group on a host. */
  readonly givenMachine?: unknown;
  /** Present if the replica belongs to a test group. */
  readonly simulated?: Simulated | undefined;
  /** Present if the replica runs on this thread. Its wrappers have the same function. */
  readonly observe?: Observe | undefined;
  /** A replica that has failed or was removed keeps that state, so its status does not tell this. */
  closeWasCalled?(): boolean;
  /**
   * The replica to which this one passes its calls now. A host returns a new object for each call of
   * `host.replica`. A session belongs to their target, or a program would open one for each of its requests.
   */
  target?(): Replica<unknown, unknown>;
  /**
   * False if the status has no finding about the state machine, `background`, a stuck disk, missing files
   * or a long election. Much cheaper than the status.
   */
  mayBeStrained?(): boolean;
  /**
   * Tells the replica that commands pile up in a queue in front of it, so that it reports an overload. The
   * effect lasts for half a second. With `refusingMs`, that queue has kept refusing many commands for so
   * long, which affects only the report.
   */
  noteOverload?(refusingMs?: number): void;
  /** Whether commands wait for a leader, if the replica hands them on without knowing who leads. */
  waitsForLeader?(): boolean;
  /** Hands the leadership to `to` if the replica leads, and that voter is sound. Resolves in either case. */
  offerLeadership?(to: NodeId): Promise<void>;
  /** Ends the replica's leadership, if it has one, so that an election follows. */
  stepDown?(): void;
  /** In a group that forms itself, hands this member's vote to another, and resolves once that is done. */
  leave?(): Promise<void>;
  /** The last entry that the group took over from another, if it was made by a restore or a recovery. */
  restoredIndex?(): LogIndex | undefined;
  /** Writes a snapshot with content, which has all acknowledged writes, to the empty `disk`. */
  backUpTo?(disk: Disk, options: BackupOptions): Promise<SnapshotTaken>;
}

/** The time of a replica in a test group, which passes only while the test waits for it. */
export interface Simulated {
  /** Whatever works on the replica sets its timers on this clock. */
  readonly clock: Clock;
  /** Lets the time pass for as long as `call` needs it. */
  attend<T>(call: Promise<T>): Promise<T>;
}

/** Tells `observer` of all that a replica measures from now on. The observer must not throw. */
export type Observe = (observer: ReplicaObserver) => void;

/** The options of `backUpTo`. */
export interface BackupOptions extends CallOptions {
  /** The result of `encodeGroupLabel`, for the backup of a group on hosts. */
  readonly label?: Uint8Array | undefined;
}

/** The copy in this process behind a replica whose copies come and go. Functions can reach no other. */
export interface LocalCopy {
  /** The name of the group. */
  readonly name: string;
  /** Undefined while calls go to another host. */
  current(): Replica<unknown, unknown> | undefined;
  /** Whether this host is to have one, or not; `ended` once the replica is closed or its group removed. */
  plan(): "here" | "elsewhere" | "ended";
  /** Calls `listener` when either may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void;
}

/**
 * The own property that holds an `InnerReplica`. A process may have loaded this library several times. Those of
 * one version share the symbol, and so each version is free to change the interface.
 */
const innerKey: unique symbol = Symbol.for(`quorate.replica.${version}`);

/** The symbols on the replicas of any version. Those up to 0.10.0 have the second. */
const anyVersionKey = /^quorate\.(replica\.|callTimeoutMs$)/;
const absent: InnerReplica = {};

/** Gives `replica` its inner interface. A wrapper takes that of the replica inside, unless it has its own. */
export function setInner(replica: object, inner: InnerReplica): void {
  Object.defineProperty(replica, innerKey, { value: inner });
}

/**
 * Returns the inner interface of `replica`, which is empty if there is none, as for an object of a user's own. Throws
 * `unsupported_version` if another version of this library has started the replica.
 */
export function innerOf(replica: object | undefined): InnerReplica {
  if (typeof replica !== "object" || replica === null) return absent;
  const { [innerKey]: inner }: { readonly [innerKey]?: InnerReplica } = replica;
  if (inner !== undefined) return inner;
  const keys = Object.getOwnPropertySymbols(replica);
  if (!keys.some((key) => anyVersionKey.test(Symbol.keyFor(key) ?? ""))) return absent;
  throw new RaftError(
    "unsupported_version",
    `this function is of Quorate ${version}, and another version has started the replica: import both from ` +
      "the same one. To find the other, run npm ls quorate",
  );
}

/**
 * Returns the default timeout of typed calls and sessions on `replica`, in milliseconds. They are to outlast
 * an election, even if the replica has a short timeout for single attempts.
 */
export function retryingTimeoutMsOf(replica: object): number {
  return Math.max(defaultCallTimeoutMs, innerOf(replica).callTimeoutMs ?? 0);
}

/** Makes `call` on the clock that fits `replica`, which is `real` outside a test group. */
export function onClockOf<T>(
  replica: object,
  real: Clock,
  call: (clock: Clock) => Promise<T>,
): Promise<T> {
  const { simulated } = innerOf(replica);
  return simulated === undefined ? call(real) : simulated.attend(call(simulated.clock));
}

/** Calls `backUpTo` of `replica`. Rejects with `invalid_argument` if it has no such method. */
export async function backUpTo(
  replica: object,
  disk: Disk,
  options: BackupOptions,
): Promise<SnapshotTaken> {
  const inner = innerOf(replica);
  if (inner.backUpTo !== undefined) return inner.backUpTo(disk, options);
  throw new RaftError(
    "invalid_argument",
    "a backup needs a replica of startReplica, of openReplica or of a host; " +
      "for a store, run quorate snapshot save",
  );
}
