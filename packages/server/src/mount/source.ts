import { ApiError } from "@quorate/client";
import { networkScope, type Relay, relayOf } from "@quorate/client/internal";
import { DefaultFollower, type Store } from "@quorate/coordinate";
import { messageOf, orElse, RaftError } from "@quorate/core";
import type { Host } from "@quorate/host";
import type { Warn } from "@quorate/node";
import { Alerts, isPromiseLike, type Replica, whenChanged } from "@quorate/runtime";
import { relayToHost } from "./hosts.ts";

/** A host, a replica, or the part of a store that the dashboard uses, whatever the type of its values. */
type AnyStore = Pick<Store, "raw"> | Replica<never, unknown> | Host;

/** A store, a replica or a host, the promise of one, or a function that gives either. */
export type StoreSource =
  | AnyStore
  | PromiseLike<AnyStore>
  | (() => AnyStore | PromiseLike<AnyStore>);

/** How long a request waits for a store that is opening, in milliseconds. */
const openingMs = 1000;
/** How long a client looks for a node that is ready, in milliseconds. */
const readyMs = 2000;

/** The store or the host of a mounted page, which may still be opening. */
export class MountedStore {
  readonly #source: StoreSource;
  readonly #follower: DefaultFollower;
  readonly #warn: Warn;
  #opening: Promise<AnyStore | ApiError> | undefined;
  #hostRelay: Relay | undefined;
  readonly #failures = new Alerts(whenChanged);
  readonly #checks = new Map<boolean, Promise<boolean>>();

  /** Throws `invalid_options` if `source` is none of the things that `StoreSource` allows. */
  constructor(source: StoreSource, warn: Warn) {
    if (typeof source !== "function" && !isShown(source) && !isPromiseLike(source)) {
      throw notAStore();
    }
    this.#source = source;
    this.#follower = new DefaultFollower(source);
    this.#warn = warn;
    if (typeof source !== "function") this.#opening = this.#open();
  }

  /** Rejects with an `ApiError` unless the store is open. */
  async relay(): Promise<Relay> {
    const store = await this.#store();
    if ("inspector" in store) return (this.#hostRelay ??= relayToHost(store, this.#warn));
    const relay = relayOf("raw" in store ? store.raw : store);
    if (relay !== undefined) return relay;
    throw new ApiError(
      "not_implemented",
      "the page shows only a store of defaultStore, openStore or connectStore",
    );
  }

  /** Whether the store serves calls, or only `isLocal` reads. Since anybody may ask, all share one check. */
  isReady(isLocal: boolean): Promise<boolean> {
    return this.#checks.getOrInsertComputed(isLocal, () =>
      this.#check(isLocal ? "local" : "linearizable")
        .catch(orElse(false))
        .finally(() => this.#checks.delete(isLocal)),
    );
  }

  async #check(consistency: "local" | "linearizable"): Promise<boolean> {
    const store = await this.#store();
    if ("inspector" in store) return store.inspector.isReady(consistency === "local");
    if ("raw" in store && relayOf(store.raw) === undefined) {
      await store.raw.range({ key: "\0" }, { consistency, timeoutMs: readyMs });
      return true;
    }
    const relay = await this.relay();
    const path = `/readyz?consistency=${consistency}`;
    const { signal } = new AbortController();
    const { status, body } = await relay({
      method: "GET",
      path,
      headers: {},
      timeoutMs: readyMs,
      signal,
    });
    if (!(body instanceof Uint8Array)) body.destroy();
    return status === 200;
  }

  async #store(): Promise<AnyStore> {
    const current = this.#follower.current();
    if (current !== undefined) this.#opening = Promise.resolve(current);
    const opening = (this.#opening ??= this.#open());
    const store = await networkScope().within(openingMs, opening);
    if (store === undefined) throw new ApiError("unavailable", "Quorate is still starting");
    if (!(store instanceof ApiError)) return store;
    // Only after a failure: a function that is called during a shutdown would open a closed store again.
    if (typeof this.#source === "function" && this.#opening === opening) this.#opening = undefined;
    throw store;
  }

  async #open(): Promise<AnyStore | ApiError> {
    try {
      const source = this.#source;
      this.#follower.checkCall();
      const store = await (typeof source === "function" ? source() : source);
      if (!isShown(store)) throw notAStore();
      return store;
    } catch (error) {
      const reason = error instanceof RaftError ? error.reason : messageOf(error);
      if (this.#failures.note(reason)) this.#warn(error);
      return new ApiError("unavailable", `Quorate could not start: ${reason}`);
    }
  }
}

function isShown(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  if ("raw" in value) return typeof value.raw === "object";
  return "inspector" in value || relayOf(value) !== undefined;
}

function notAStore(): RaftError {
  return new RaftError(
    "invalid_options",
    "createDashboard needs a store, a host or a replica of startReplica, the promise of one, or a function such as defaultStore",
  );
}
