// What an application and its member of the store say to each other over a `Link`. Each method stands for
// the call of the same name in `GuardedStore`, `StoreMember` or `Replica`, unless its comment says otherwise.
//
// This is no stored format, since both sides are always of one version. A new call must keep to three rules:
//
// - The member enforces each deadline, since only the member knows whether a write was handed over. For the
//   same reason, an abort is passed on, and the member's answer says what became of the call.
// - The member never waits for the application, since the whole group would then wait too. So the application
//   pulls watches and scans one batch at a time, and large answers wait while too much is unread.
// - Renewals of leases must find the link free. So under overload, writes wait on the application's thread,
//   and are refused there (write-queue.ts).
//
// Released methods such as `replica.status()` return without a promise. They ask a *question*, which blocks
// the application's thread until the member replies. The calls of a `Store` need no question, so they would
// also work over a socket.
import { type LogIndex, type NodeId, RaftError } from "@quorate/core";
import {
  type Answered,
  type Applied,
  type CallOptions,
  type ChangeOptions,
  checkCallOptions,
  defaultCallTimeoutMs,
  type MemberPlan,
  type MembersView,
  type MemberWish,
  type ReplicaEvent,
  type ReplicaStatus,
  type SnapshotTaken,
  type TermOption,
} from "@quorate/runtime";
import type {
  Activity,
  Admin,
  Caller,
  Glance,
  GrantOptions,
  KeyValue,
  KvAnswer,
  KvQuery,
  LeaseId,
  Operation,
  RawPage,
  Revision,
  ScanRequest,
  StoreMachine,
  StoreReadOptions,
  StoreStatus,
  WatchBatch,
  WatchRequest,
} from "@quorate/store";
import type { ExitStage } from "../front/platform.ts";
import type { ServedCall } from "../link/link.ts";
import { keysOf } from "../link/packing.ts";
import type { Operands, PlainCalls } from "./calls.ts";

/** The options of any call. */
export type AnyOptions = CallOptions &
  TermOption &
  StoreReadOptions &
  GrantOptions &
  ChangeOptions & { readonly granted?: Revision | undefined; readonly keys?: boolean | undefined };

/** The options of a call without its signal, which the link carries. Undefined if there are none. */
export type SentOptions = Omit<AnyOptions, "signal"> | undefined;

/** The options that cross. It is a record, so that a new option does not compile until it is here. */
const isSent: Readonly<Record<string, boolean>> = {
  signal: false,
  timeoutMs: true,
  consistency: true,
  stalenessMsMax: true,
  atLeast: true,
  turnId: true,
  idempotency: true,
  isHeld: true,
  granted: true,
  keys: true,
  ifIndex: true,
  isTimeoutFixed: true,
  ifTerm: true,
} satisfies Record<keyof AnyOptions, boolean>;

/**
 * Returns the options to send. The object of a `Store` may have others, such as a lease. Throws
 * `invalid_argument` or `aborted`.
 */
export function sentOptions(options: AnyOptions): SentOptions {
  const refusal = checkCallOptions(options);
  if (refusal !== undefined) throw refusal;
  let sent: Record<string, unknown> | undefined;
  for (const name of keysOf(options)) {
    const value: unknown = isSent[name] === true ? Reflect.get(options, name) : undefined;
    if (value !== undefined) (sent ??= {})[name] = value;
  }
  return sent;
}

const noOptions = {};

/** Returns the options with which to serve a call. */
export function servedOptions(sent: SentOptions, { signal }: ServedCall): AnyOptions {
  return signal === undefined ? (sent ?? noOptions) : { signal, ...sent };
}

/**
 * Returns the options with which to serve a write, whose time has run since the application made it.
 * Throws `unavailable` if none is left: its caller may rely on a lease that lasts only so long.
 */
export function writeOptions(
  sent: SentOptions,
  call: ServedCall,
  defaultMs: number = defaultCallTimeoutMs,
): AnyOptions {
  const { timeoutMs = defaultMs } = sent ?? {};
  // Writes share an entry, and its deadline, if their timeouts differ by no more than this.
  if (call.ageMs <= timeoutMs / 100) return servedOptions(sent, call);
  if (call.ageMs < timeoutMs) {
    return servedOptions({ ...sent, timeoutMs: timeoutMs - call.ageMs }, call);
  }
  throw new RaftError(
    "unavailable",
    `${Math.round(timeoutMs)} ms passed before the call could be handed over`,
  );
}

/** The number by which the application refers to a watch, a scan or a view. The application chooses it. */
export type Handle = number;

/** The caller whose permissions apply. Undefined for the application itself, which may do anything. */
type Who = Caller | undefined;

/** The calls of the table in calls.ts. */
export type PlainProtocol = {
  [Name in keyof PlainCalls]: (
    who: Who,
    options: SentOptions,
    ...operands: Operands<Name>
  ) => Awaited<ReturnType<PlainCalls[Name]>>;
};

/** The calls of a store. None of them is a question, so any channel can carry them. */
export interface StoreProtocol extends PlainProtocol {
  /** Begins a watch, and answers with its revision. */
  watch(who: Who, options: SentOptions, request: WatchRequest, handle: Handle): Revision;
  nextChanges(handle: Handle): WatchBatch | undefined;
  /** Begins a scan, and answers with its first page. */
  scan(who: Who, options: SentOptions, request: ScanRequest, handle: Handle): RawPage | undefined;
  nextPage(handle: Handle): RawPage | undefined;
  /** Carries out `operation` once the increments with `tickets` have all succeeded, and otherwise never. */
  writeAfter(tickets: readonly number[], operation: Operation): void;
  /** Ends a watch or a scan, even one that is still beginning. */
  drop(handle: Handle): void;
}

/** The figures of a member's state machine. */
export type MachineFigures = Pick<
  StoreMachine,
  "format" | "appliedIndex" | "isBlank" | "keyCount" | "objectBytes" | "sizeBytes"
> & { readonly memoryBytes: number; readonly figures: ReturnType<StoreMachine["figures"]> };

/** What a member can tell without waiting. These are the questions of an application. */
export interface FactsProtocol {
  storeFacts(): { status: StoreStatus; revision: Revision; sizeBytes: number };
  machineFacts(): MachineFigures;
  replicaStatus(): ReplicaStatus;
  members(): MembersView;
  flightRecord(): Uint8Array | undefined;
  /** For each watch, how many batches it has answered with, and its revision. */
  watchRevisions(): ReadonlyMap<Handle, readonly [batchCount: number, revision: Revision]>;
}

/** The last answers to all questions about facts. They stand in once the member cannot be asked. */
export type Facts = { [Name in keyof FactsProtocol]: ReturnType<FactsProtocol[Name]> };

/** What only the application in the member's own process can do. */
export interface MemberProtocol {
  readAdmin(options: SentOptions): void;
  glance(lease: LeaseId, options: SentOptions): Glance;
  untilBumped(options: SentOptions): void;
  counterMemory(seed: number): ArrayBufferLike | undefined;
  /** Takes a view, whose snapshot is then read with `nextChunk` until `dropView`. */
  view(handle: Handle, options: SentOptions): void;
  nextChunk(handle: Handle): Uint8Array | undefined;
  dropView(handle: Handle): void;
  /** A question for the snapshot of `machine.view`. */
  machineSnapshot(): Uint8Array[] | undefined;
  /** A question. */
  query(query: KvQuery): KvAnswer;
  /** A question. */
  digest(): Uint8Array;
}

/**
 * The calls of the member's replica. A session, a term, an index or a node id is valid in one group only,
 * so each call has the `originCount` that the application knew when it made the call.
 */
export interface ReplicaProtocol {
  propose(originCount: number, command: Uint8Array | string, options: SentOptions): Applied;
  readKey(originCount: number, query: KvQuery, options: SentOptions): Answered<KvAnswer>;
  snapshot(originCount: number, options: SentOptions): SnapshotTaken;
  transferLeadership(originCount: number, to: NodeId | undefined, options: SentOptions): NodeId;
  changeMembers(originCount: number, wish: MemberWish, options: SentOptions): MembersView;
  /** A question. */
  planMembers(wish: MemberWish, ifIndex: LogIndex | undefined): MemberPlan;
  /** A question. */
  forgetLeader(): NodeId;
  noteOverload(refusingMs: number | undefined): void;
}

/** The facts that change seldom and are read often. They arrive before any answer that reflects them. */
export interface Outline {
  readonly id: NodeId;
  readonly memberCount: number;
  /** The fields of the `InstanceLife`. Undefined for a fixed member. */
  readonly life: { readonly originCount: number; readonly isRejoining: boolean } | undefined;
  /** Every change of this is sent, even one that is undone at once. */
  readonly isHeldBack: boolean;
}

/** How an application starts and ends its member. `Request` says what member it is to be. */
export interface LifeProtocol<Request = unknown> {
  open(request: Request): Facts;
  /** The application has begun an activity, which lasts until `release`. */
  hold(handle: Handle, activity: Activity): void;
  release(handle: Handle): void;
  /** Calls a method of the instance, even before that has joined. Does nothing for a fixed member. */
  depart(how: "evict" | "leave" | "finish" | "close"): void;
  close(what: "member" | "replica"): void;
  /** The application's last call, with which it takes leave after `onEnded`. */
  part(): Facts;
  /** The application's process is exiting, has made the last calls of `stage`, and answers no more. */
  exit(stage: ExitStage): void;
  /** A question: whether the process may go on exiting, and the warnings since the last time. */
  exitProgress(): { isDone: boolean; warnings: readonly Error[] };
}

/** What a member tells its application. */
export interface ApplicationProtocol {
  onOutline(outline: Outline): void;
  onAdmin(admin: Admin): void;
  onEvent(event: ReplicaEvent): void;
  onWarning(warning: Error): void;
  /** The replica has stopped, so the application must end its leases. */
  onStopped(): void;
  /** The member has released all that it held. Calls to the store fail with `error`. */
  onEnded(error: RaftError): void;
  /**
   * Does nothing. Its answer travels with the calls that the application makes in the same iteration of its
   * event loop.
   */
  takeTurn(): void;
  /** The two steps of `InstanceLife` before an instance finishes. */
  stopWork(): void;
  closeSessions(timeoutMs: number): void;
}

/**
 * Makes the generator `scan` hand over the entries of its pages, which it must not use again. While it is
 * suspended, a generator keeps its last page in memory, even if no variable has that page any more. With
 * many scans at once, those pages would add up on both sides of a link.
 */
export function handingOver<Scan extends AsyncIterator<RawPage>>(scan: Scan): Scan {
  const next = scan.next.bind(scan);
  scan.next = async () => {
    const step = await next();
    if (step.done === true) return step;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- nobody else has this array
    const entries = (step.value.entries as KeyValue[]).splice(0);
    return { done: false, value: { ...step.value, entries } };
  };
  return scan;
}
