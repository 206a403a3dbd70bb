import { assert, recognizeCopies } from "@quorate/core";
import { type CallOptions, type Companion, exactlyOnce, type StateMachine } from "@quorate/runtime";
import type { SkippedRenewals } from "../leases/skipped-renewals.ts";
import type { KvAnswer, KvQuery, StoreMachine } from "../machine/machine.ts";
import type { Admin, Caller } from "../model/admin.ts";
import { type LeaseId, noLease, type Revision } from "../model/keys.ts";
import type { StoreReadOptions } from "../model/raw-store.ts";
import type { StoreStatus } from "../model/status.ts";
import type { View } from "../state/view.ts";
import { type GuardedStore, StoreCalls } from "./calls.ts";
import { MemberContext } from "./context.ts";
import { completeOptions, type StoreMemberOptions } from "./options.ts";

/** The little that a server needs to know of a state, where a whole view would have to be copied. */
export interface Glance extends Pick<View, "revision" | "compactedRevision"> {
  /** Whether the lease that was asked about exists. */
  readonly hasLease: boolean;
}

/** How the functions of this file reach a member that runs on another thread. */
export interface MemberElsewhere {
  untilBumped(options: CallOptions): Promise<void>;
  glance(lease: LeaseId, options: StoreReadOptions): Promise<Glance>;
  counterMemory(seed: number): Promise<ArrayBufferLike | undefined>;
}

/** Whether `store` only stands for a member that runs on another thread. */
function isElsewhere(store: object): store is { readonly elsewhere: MemberElsewhere } {
  return "elsewhere" in store;
}

const contexts = new WeakMap<object, MemberContext>();

/**
 * The store in a process that is a member of its group. Start exactly one replica with this
 * object's `stateMachine` and `companion`.
 *
 * Calls on this object are not subject to access control, since its process has all the data
 * anyway. Give other callers the result of `as`.
 */
export class StoreMember extends StoreCalls {
  static {
    recognizeCopies(this, "StoreMember");
  }

  readonly machine: StoreMachine;
  /**
   * The state machine to start the replica with: `machine`, wrapped so that a repeated command
   * takes effect once.
   */
  readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly companion: Companion<KvQuery, KvAnswer>;
  readonly #context: MemberContext;

  /** Throws `invalid_options` if an option is wrong. */
  constructor(options: StoreMemberOptions) {
    const context = new MemberContext(completeOptions(options));
    super(context, undefined);
    this.#context = context;
    contexts.set(this, context);
    this.machine = context.machine;
    this.stateMachine = exactlyOnce(context.machine);
    this.companion = context.companion;
  }

  /** The revision up to which this member has applied the log. */
  get revision(): Revision {
    return this.#context.watches.revision;
  }

  /** The users, roles, alarms and notes, as far as this member has applied them. */
  get admin(): Admin {
    return this.#context.admin;
  }

  /** The size of this member's keys, leases and history, in bytes. */
  get sizeBytes(): number {
    return this.#context.sizeBytes;
  }

  /**
   * Returns the store with the permissions of `caller`. The result is cheap enough to create for
   * each call.
   */
  as(caller: Caller): GuardedStore {
    return new StoreCalls(this.#context, caller);
  }

  /**
   * Resolves with a view of the whole state at one moment. As long as the view is referenced, its
   * memory cannot be freed.
   */
  async view(options: StoreReadOptions = {}): Promise<View> {
    return this.#context.running.views.fresh(options);
  }

  /** Reads users, roles, alarms and notes. */
  async readAdmin(options?: StoreReadOptions): Promise<Admin> {
    return (await this.view(options)).admin;
  }

  /** Calls `listener` soon after `admin` has changed, until the returned function is called. */
  onAdmin(listener: (admin: Admin) => void): () => void {
    const { adminListeners } = this.#context;
    const tell = (admin: Admin): void => {
      if (adminListeners.has(tell)) listener(admin);
    };
    adminListeners.add(tell);
    return () => adminListeners.delete(tell);
  }

  status(): StoreStatus {
    return this.#context.status();
  }
}

/**
 * Returns the object with which a clock that skips time keeps the leases of `member` alive.
 * Undefined until the member's replica has started.
 */
export function skippedRenewalsOf(member: StoreMember): SkippedRenewals | undefined {
  return contexts.get(member)?.parts?.skippedRenewals;
}

/**
 * Returns a promise to wait for if `store` is rejoining, or if its group is restored and not yet
 * bumped. Otherwise returns undefined.
 *
 * The store's own calls wait by themselves. Code that reads or proposes directly through the
 * store's replica must await this promise first.
 */
export function untilBumped(store: object, options: CallOptions): Promise<void> | undefined {
  if (isElsewhere(store)) return store.elsewhere.untilBumped(options);
  const parts = contexts.get(store)?.parts;
  return parts?.bumper.isDue === true ? parts.bumper.wait(options) : undefined;
}

/**
 * Prepares `member` for callers on another thread, which do not share its event loop. Long reads go on only
 * when `whenWindowOpen` calls back, and a watch keeps a backlog while the member is faster than its reader.
 */
export function serveOtherThread(
  member: StoreMember,
  whenWindowOpen: (then: () => void) => void,
): void {
  const context = contexts.get(member);
  assert(
    context?.parts !== undefined,
    "a member that serves another thread has started on this one",
  );
  context.pace.gate = whenWindowOpen;
  context.watches.backlogClock = context.options.clock;
}

/** Resolves with the memory of a `CounterTable` that `member` keeps up to date, if it can have one. */
export async function counterMemoryOf(
  member: StoreMember,
  seed: number,
): Promise<ArrayBufferLike | undefined> {
  if (isElsewhere(member)) return member.elsewhere.counterMemory(seed);
  return (await contexts.get(member)?.counters.open(seed))?.memory;
}

/** Waits for a state of `member` as `view` does, and resolves with a few facts about that state. */
export async function glanceAt(
  member: StoreMember,
  options: StoreReadOptions,
  lease: LeaseId = noLease,
): Promise<Glance> {
  if (isElsewhere(member)) return member.elsewhere.glance(lease, options);
  const { revision, compactedRevision, leases } = await member.view(options);
  return {
    revision,
    compactedRevision,
    hasLease: lease !== noLease && leases.get(lease) !== undefined,
  };
}
