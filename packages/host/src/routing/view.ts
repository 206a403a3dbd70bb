import {
  backUpTo,
  ForwardingReplica,
  innerOf,
  type ReplicaEvent,
  type ReplicaMembers,
  setInner,
} from "@quorate/runtime";
import type { Handle } from "./handle.ts";

/**
 * What one call of `host.replica` returns. Its calls go to the handle that all views of the group share, so
 * they keep one order and one session. Nothing refers to a view that has no listener, so it need not be closed.
 */
export class HandleView extends ForwardingReplica<unknown, unknown> {
  readonly members: ReplicaMembers;
  readonly #newHandle: () => Handle;
  #target: Handle;
  /** The handle that tells the listeners, while there are any. Closing it gives them their last events. */
  #own: Handle | undefined;
  #listenerCount = 0;

  /** `newHandle` makes another handle of the same group. */
  constructor(shared: Handle, newHandle: () => Handle) {
    super();
    this.forwardTo(shared);
    this.members = shared.members;
    this.#target = shared;
    this.#newHandle = newHandle;
    setInner(this, {
      ...innerOf(shared),
      target: () => this.#target,
      waitsForLeader: () => innerOf(this.#target).waitsForLeader?.() === true,
      backUpTo: (disk, options) => backUpTo(this.#target, disk, options),
      localCopy: {
        name: shared.localCopy.name,
        current: () => this.#target.localCopy.current(),
        plan: () => this.#target.localCopy.plan(),
        onChange: (watcher) => this.#listen((handle) => handle.localCopy.onChange(watcher)),
      },
    });
  }

  override subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#listen((handle) => handle.subscribe(listener));
  }

  /** From now on, a closed handle refuses the calls of this view. Those in progress go on. */
  override async close(): Promise<void> {
    if (this.#target.hasEnded) return;
    this.#target = this.#own ?? this.#newHandle();
    this.forwardTo(this.#target);
    await this.#target.close();
  }

  #listen(subscribe: (handle: Handle) => () => void): () => void {
    if (this.#target.hasEnded) return subscribe(this.#target);
    const own = (this.#own ??= this.#newHandle());
    let unsubscribe: (() => void) | undefined = subscribe(own);
    this.#listenerCount += 1;
    return () => {
      if (unsubscribe === undefined) return;
      unsubscribe();
      unsubscribe = undefined;
      if (--this.#listenerCount > 0) return;
      this.#own = undefined;
      void own.close();
    };
  }
}
