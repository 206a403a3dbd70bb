import { assert } from "@quorate/core";
import { type Clock, exactlyOnce, type StateMachine } from "@quorate/runtime";
import {
  type Admin,
  type Caller,
  type GuardedStore,
  type KvAnswer,
  type KvQuery,
  type MemberElsewhere,
  type Revision,
  StoreMachine,
  StoreMember,
  type StoreReadOptions,
  type StoreStatus,
  type View,
  viewOfChunks,
} from "@quorate/store";
import { CloseHooks } from "../front/close-hooks.ts";
import type { Remote } from "../link/link.ts";
import type { RemoteFacts } from "./facts.ts";
import { refuse, RemoteMachine } from "./machine.ts";
import { type Handle, type MemberProtocol, sentOptions } from "./protocol.ts";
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

/** What a member has besides the calls of a store. */
type OwnMembers = Required<Omit<StoreMember, keyof ReturnType<typeof remoteCalls>>>;

/**
 * A member of the store on another thread, as its application sees it. `store.raw` is a
 * `StoreMember`, so it is an instance of that class, but the compiler lets it inherit nothing.
 */
export class RemoteMember implements OwnMembers {
  static {
    Object.setPrototypeOf(this.prototype, StoreMember.prototype);
  }

  readonly companion: StoreMember["companion"] = { start: refuse, answer: refuse, stop() {} };
  readonly machine: StoreMachine;
  readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly elsewhere: MemberElsewhere;
  readonly close: () => Promise<void>;
  readonly closeHooks: CloseHooks;
  readonly #deps: RemoteMemberDeps;
  readonly #adminListeners = new Set<(admin: Admin) => void>();

  constructor(deps: RemoteMemberDeps) {
    const { remote } = deps;
    this.#deps = deps;
    const machine: object = new RemoteMachine(remote, deps.facts, deps.admin);
    assert(machine instanceof StoreMachine, "a remote machine passes for a machine");
    this.machine = machine;
    this.stateMachine = exactlyOnce(this.machine);
    this.elsewhere = {
      untilBumped: async (options) =>
        remote.call("untilBumped", [sentOptions(options)], options.signal),
      counterMemory: (seed) => remote.waitFor("counterMemory", [seed]),
      glance: async (lease, options) =>
        remote.call("glance", [lease, sentOptions(options)], options.signal),
    };
    this.closeHooks = new CloseHooks(deps.close);
    this.close = this.closeHooks.close;
    Object.assign(this, remoteCalls(deps.store, undefined));
  }

  get revision(): Revision {
    return this.#deps.facts.recent("storeFacts").revision;
  }

  get admin(): Admin {
    return this.#deps.admin();
  }

  get sizeBytes(): number {
    return this.#deps.facts.recent("storeFacts").sizeBytes;
  }

  status(): StoreStatus {
    return { ...this.#deps.facts.recent("storeFacts").status };
  }

  as(caller: Caller): GuardedStore {
    return Object.assign(remoteCalls(this.#deps.store, caller), { close: () => Promise.resolve() });
  }

  /** Resolves with a copy of the whole state, which takes time and memory in proportion to its size. */
  async view(options: StoreReadOptions = {}): Promise<View> {
    const { remote, store, clock } = this.#deps;
    const handle = store.newHandle();
    try {
      await remote.call("view", [handle, sentOptions(options)], options.signal);
      return await viewOfChunks(this.#chunksOf(handle), clock);
    } finally {
      remote.tell("dropView", [handle]);
    }
  }

  async readAdmin(options: StoreReadOptions = {}): Promise<Admin> {
    await this.#deps.remote.call("readAdmin", [sentOptions(options)], options.signal);
    return this.#deps.admin();
  }

  onAdmin(listener: (admin: Admin) => void): () => void {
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
