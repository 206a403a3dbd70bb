import {
  type CallOptions,
  checkCallOptions,
  type Clock,
  exactlyOnce,
  type StateMachine,
} from "@quorate/runtime";
import {
  type Admin,
  type Caller,
  type GuardedStore,
  type KvAnswer,
  type KvQuery,
  type MemberElsewhere,
  type Revision,
  type StoreMachine,
  StoreMember,
  type StoreReadOptions,
  type StoreStatus,
  type View,
  viewOfChunks,
} from "@quorate/store";
import { CloseHooks, type HookedRawStore } from "../front/close-hooks.ts";
import type { Remote } from "../link/link.ts";
import type { RemoteFacts } from "./facts.ts";
import { RemoteMachine } from "./machine.ts";
import { type Handle, type MemberProtocol, type SentOptions, sentOptions } from "./protocol.ts";
import { remoteCalls, type RemoteStoreDeps } from "./store.ts";

/** What a member on another thread is reached through. */
export interface RemoteMemberDeps {
  readonly clock: Clock;
  readonly store: RemoteStoreDeps;
  readonly remote: Remote<MemberProtocol>;
  readonly facts: RemoteFacts;
  /** The users, roles, alarms and notes that the member has last sent. */
  readonly admin: () => Admin;
  readonly close: () => Promise<void>;
}

/**
 * A member of the store on another thread, as its application sees it. It extends `StoreMember` only
 * because released functions ask for that class: the member that it inherits is never started.
 */
export class RemoteMember extends StoreMember implements HookedRawStore {
  override readonly machine: StoreMachine;
  override readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly elsewhere: MemberElsewhere;
  override readonly close: () => Promise<void>;
  readonly closeHooks: CloseHooks;
  readonly #deps: RemoteMemberDeps;
  readonly #adminListeners = new Set<(admin: Admin) => void>();

  constructor(deps: RemoteMemberDeps) {
    super({ clock: deps.clock });
    const { remote } = deps;
    this.#deps = deps;
    this.machine = new RemoteMachine(remote, deps.facts, deps.admin);
    this.stateMachine = exactlyOnce(this.machine);
    this.elsewhere = {
      untilBumped: async (options) =>
        remote.call("untilBumped", [checked(options)], options.signal),
      glance: async (lease, options) =>
        remote.call("glance", [lease, checked(options)], options.signal),
    };
    this.closeHooks = new CloseHooks(deps.close);
    this.close = this.closeHooks.close;
    Object.assign(this, remoteCalls(deps.store, undefined));
  }

  override get revision(): Revision {
    return this.#deps.facts.recent("storeFacts").revision;
  }

  override get admin(): Admin {
    return this.#deps.admin();
  }

  override get sizeBytes(): number {
    return this.#deps.facts.recent("storeFacts").sizeBytes;
  }

  override status(): StoreStatus {
    return { ...this.#deps.facts.recent("storeFacts").status };
  }

  override as(caller: Caller): GuardedStore {
    return Object.assign(remoteCalls(this.#deps.store, caller), { close: () => Promise.resolve() });
  }

  /** Resolves with a copy of the whole state, which takes time and memory in proportion to its size. */
  override async view(options: StoreReadOptions = {}): Promise<View> {
    const { remote, store, clock } = this.#deps;
    const handle = store.newHandle();
    try {
      await remote.call("view", [handle, checked(options)], options.signal);
      return await viewOfChunks(this.#chunksOf(handle), clock);
    } finally {
      remote.tell("dropView", [handle]);
    }
  }

  override async readAdmin(options: StoreReadOptions = {}): Promise<Admin> {
    await this.#deps.remote.call("readAdmin", [checked(options)], options.signal);
    return this.#deps.admin();
  }

  override onAdmin(listener: (admin: Admin) => void): () => void {
    const tell = (admin: Admin): void => {
      if (this.#adminListeners.has(tell)) listener(admin);
    };
    this.#adminListeners.add(tell);
    return () => this.#adminListeners.delete(tell);
  }

  /** Tells the listeners that `admin` has changed. */
  onAdminChanged(): void {
    for (const listener of this.#adminListeners) void Promise.resolve(this.admin).then(listener);
  }

  async *#chunksOf(handle: Handle): AsyncGenerator<Uint8Array, undefined> {
    for (;;) {
      const chunk = await this.#deps.remote.call("nextChunk", [handle]);
      if (chunk === undefined) return;
      yield chunk;
    }
  }
}

/** Returns the options to send. Throws `invalid_argument` or `aborted`. */
export function checked(options: CallOptions): SentOptions {
  const refusal = checkCallOptions(options);
  if (refusal !== undefined) throw refusal;
  return sentOptions(options);
}
