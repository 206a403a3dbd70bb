import { recognizeCopies } from "@quorate/core";
import { type CallOptions, type Companion, exactlyOnce, type StateMachine } from "@quorate/runtime";
import type { SkippedRenewals } from "../leases/skipped-renewals.ts";
import type { KvAnswer, KvQuery, StoreMachine } from "../machine/machine.ts";
import type { Admin, Caller } from "../model/admin.ts";
import type { Revision } from "../model/keys.ts";
import type { StoreReadOptions } from "../model/raw-store.ts";
import type { StoreStatus } from "../model/status.ts";
import type { View } from "../state/view.ts";
import { type GuardedStore, StoreCalls } from "./calls.ts";
import { MemberContext } from "./context.ts";
import { completeOptions, type StoreMemberOptions } from "./options.ts";

const contexts = new WeakMap<object, MemberContext>();

/**
 * The store of a member of its group. Start one replica with its `stateMachine` and its `companion`. Its own
 * calls are not subject to access control, since its process has all the data anyway: others get `as`.
 */
export class StoreMember extends StoreCalls {
  static {
    recognizeCopies(this, "StoreMember");
  }

  readonly machine: StoreMachine;
  /** The same, with sessions. */
  readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly companion: Companion<KvQuery, KvAnswer>;
  readonly #context: MemberContext;

  /** Throws `invalid_options`. */
  constructor(options: StoreMemberOptions) {
    const context = new MemberContext(completeOptions(options));
    super(context, undefined);
    this.#context = context;
    contexts.set(this, context);
    this.machine = context.machine;
    this.stateMachine = exactlyOnce(context.machine);
    this.companion = context.companion;
  }

  /** The revision that has been applied here. */
  get revision(): Revision {
    return this.#context.watches.revision;
  }

  /** Users, roles, alarms and notes, as they have been applied here. */
  get admin(): Admin {
    return this.#context.admin;
  }

  /** The size of the keys, the leases and the history here, in bytes. */
  get sizeBytes(): number {
    return this.#context.sizeBytes;
  }

  /** The store for `caller`. It costs nothing to make one for each call. */
  as(caller: Caller): GuardedStore {
    return new StoreCalls(this.#context, caller);
  }

  /** The whole state at one moment. Holding it keeps its memory from being freed. */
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

/** The leases of `member`, for a clock that skips time. Undefined until its replica has started. */
export function skippedRenewalsOf(member: StoreMember): SkippedRenewals | undefined {
  return contexts.get(member)?.parts?.skippedRenewals;
}

/**
 * Undefined, unless `store` is joining anew, or its group is restored and not bumped yet. Its own calls wait
 * for that by themselves; whoever reads or proposes through its replica awaits this first.
 */
export function untilBumped(store: object, options: CallOptions): Promise<void> | undefined {
  const parts = contexts.get(store)?.parts;
  return parts?.bumper.isDue === true ? parts.bumper.wait(options) : undefined;
}
