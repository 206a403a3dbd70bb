import { hasCode } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { Mirror } from "./mirror.ts";

/** Hears what the mirrors learn: about `job`, or without one about all. */
export interface MirrorsListener {
  /** The keys were read anew, and anything may have changed. The last call took `callMs`. */
  onLoaded(callMs: number, job?: ByteString): void;
  onChanged(job: ByteString): void;
  /** It is tried again. */
  onFailure(error: unknown, job?: ByteString): void;
}

/**
 * The mirrors of a store: one for all jobs, until that is denied. A user may have rights to the keys of each
 * job, or of some, but not to what lies between them. Then each job gets its own.
 */
export class Mirrors {
  readonly #connection: Connection;
  readonly #listener: MirrorsListener;
  readonly #byJob = new Map<ByteString, Mirror>();
  #shared: Mirror | undefined;

  constructor(connection: Connection, listener: MirrorsListener) {
    this.#connection = connection;
    this.#listener = listener;
    this.#shared = this.#newMirror();
  }

  get isShared(): boolean {
    return this.#shared !== undefined;
  }

  /** The mirror of `job`, which has its keys from now on, until `drop`. */
  of(job: ByteString): Mirror {
    let mirror = this.#byJob.get(job);
    if (mirror === undefined) {
      this.#byJob.set(job, (mirror = this.#shared ?? this.#newMirror(job)));
      mirror.cover(job);
    }
    return mirror;
  }

  drop(job: ByteString): void {
    const mirror = this.#byJob.get(job);
    this.#byJob.delete(job);
    if (!this.isShared || this.#byJob.size === 0) mirror?.stop();
  }

  /** Gives each job a mirror of its own, for good. */
  separate(): void {
    if (this.#shared === undefined) return;
    this.#shared.stop();
    this.#shared = undefined;
    const jobs = [...this.#byJob.keys()];
    this.#byJob.clear();
    for (const job of jobs) this.of(job);
  }

  #newMirror(job?: ByteString): Mirror {
    const listener = this.#listener;
    return new Mirror(this.#connection, {
      onLoaded: (callMs) => listener.onLoaded(callMs, job),
      onChanged: (changed) => listener.onChanged(changed),
      onFailure: (error) => {
        if (job === undefined && hasCode(error, "permission_denied")) this.separate();
        else listener.onFailure(error, job);
      },
    });
  }
}
