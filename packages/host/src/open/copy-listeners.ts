import { asError, assert } from "@quorate/core";
import { type Clock, guarded, innerOf, type Replica } from "@quorate/runtime";
import type { StartedCopy } from "../api/host.ts";
import type { Catalog } from "../catalog/catalog.ts";
import type { Copies } from "../copies/copies.ts";
import type { HostedGroup } from "../copies/hosted-group.ts";

/** What the listeners of `Host.onCopy` are served with. */
interface CopyListenersDeps {
  readonly clock: Clock;
  readonly catalog: Catalog;
  readonly copies: Copies;
  readonly onError: (error: Error) => void;
  viewOf(group: HostedGroup): Replica<unknown, unknown>;
}

/** One call of `Host.onCopy`. */
interface Listening {
  /** Tells the listener of a copy, and ends what it has begun when `ended` resolves. */
  readonly begin: (copy: StartedCopy, ended: Promise<void>) => unknown;
  /** For each group that is followed, the function that stops that. */
  readonly followed: Map<HostedGroup, () => void>;
}

/** Tells a program when a copy begins to vote on this host, and when it ceases to. */
export class CopyListeners {
  readonly #deps: CopyListenersDeps;
  readonly #all = new Set<Listening>();

  constructor(deps: CopyListenersDeps) {
    const { catalog, copies } = deps;
    this.#deps = deps;
    const review = (group: HostedGroup | undefined): void => {
      if (group !== undefined) for (const listening of this.#all) this.#follow(listening, group);
    };
    copies.onOpened = review;
    // The copies of a group that is being restored open before any program may use them.
    catalog.onChange((ids) => ids.forEach((id) => review(copies.find(id))));
  }

  /** See `Host.onCopy`. */
  add(listener: (copy: StartedCopy) => unknown): () => void {
    const { clock, copies, onError } = this.#deps;
    const run = async (copy: StartedCopy, ended: Promise<void>): Promise<void> => {
      // The news may come from within an event of the replica.
      await Promise.resolve();
      const cleanUp = await listener(copy);
      await ended;
      if (typeof cleanUp === "function") await Reflect.apply(cleanUp, undefined, []);
    };
    const begin = guarded(clock, run, (error) => onError(asError(error)));
    const listening: Listening = { begin, followed: new Map() };
    this.#all.add(listening);
    for (const group of copies.all()) this.#follow(listening, group);
    return () => {
      this.#all.delete(listening);
      for (const stop of [...listening.followed.values()]) stop();
    };
  }

  #follow({ begin, followed }: Listening, group: HostedGroup): void {
    const named = group.record?.named;
    if (named === undefined || group.copy === undefined || followed.has(group)) return;
    if (this.#deps.catalog.state.restores.has(named.first)) return;
    const local = innerOf(this.#deps.viewOf(group)).localCopy;
    assert(local !== undefined, "a view of a group knows the copy on its host");
    let current: unknown;
    let end: (() => void) | undefined;
    const stop = (): void => {
      followed.delete(group);
      unfollow();
      end?.();
    };
    const look = (): void => {
      if (group.copy === undefined || local.plan() === "ended") return stop();
      if (local.current() === current) return;
      end?.();
      current = local.current();
      if (current === undefined) return;
      const [shard, replica] = [group.id - named.first, this.#deps.viewOf(group)];
      begin({ name: named.name, shard, replica }, new Promise((resolve) => (end = resolve)));
    };
    const unfollow = local.onChange(look);
    followed.set(group, stop);
    look();
  }
}
