import { RaftError } from "@quorate/core";
import { allEnded } from "../time/all-ended.ts";

/**
 * The state of an instance that the users of its replica need. An instance outlasts its replicas, and
 * can even move to another group, while its users keep one `Replica` object.
 */
export class InstanceLife {
  /**
   * How many groups the instance has been in. A session, a term or an index is valid only while this
   * number stays the same.
   */
  originCount = 1;
  /** Whether the group that the instance has last moved to is proved to have all writes of the one before. */
  hasLostNothing = false;
  /** Whether the replica is being replaced. The state then goes back to its beginning, and calls wait. */
  isRejoining = false;
  /**
   * Whether the instance may acknowledge nothing, since another group may take the place of its own. It must
   * then give up its locks and leads, and start no job. An election alone does not cause this.
   */
  isHeldBack = false;
  /** The functions that are called after `isHeldBack` has changed. They must not throw. */
  readonly heldBackListeners: Set<() => void> = new Set();
  /** The sessions to close when the instance ends. */
  readonly sessions: Set<{ close(options: { timeoutMs: number }): Promise<void> }> = new Set();
  readonly #stops = new Set<() => Promise<void>>();
  #isEnding = false;

  /** Sets `isHeldBack`, and tells the listeners if that is a change. */
  setHeldBack(isHeldBack: boolean): void {
    if (isHeldBack === this.isHeldBack) return;
    this.isHeldBack = isHeldBack;
    for (const listener of this.heldBackListeners) listener();
  }

  /** Calls `stop` once the process is about to end, unless the returned function is called before. */
  onEnding(stop: () => Promise<void>): () => void {
    if (this.#isEnding) void stop();
    else this.#stops.add(stop);
    return () => void this.#stops.delete(stop);
  }

  /** Calls the functions that were given to `onEnding`, and resolves once all of them have settled. */
  async stopWork(): Promise<void> {
    this.#isEnding = true;
    await allEnded(Array.from(this.#stops, (stop) => stop()));
  }

  /** Closes `sessions`. Never rejects, since a session that stays open expires. */
  async closeSessions(timeoutMs: number): Promise<void> {
    const sessions = [...this.sessions];
    this.sessions.clear();
    await allEnded(sessions.map((session) => session.close({ timeoutMs })));
  }
}

/** Why a call fails while its instance replaces its replica. */
export const rejoiningReason: string =
  "this instance is rejoining its group, for example because the group has lost its majority, or has " +
  "removed this instance while it was out of reach";

/** The error for a call that has had no effect, because its instance is rejoining. */
export function rejoiningRefusal(options?: { readonly cause: unknown }): RaftError {
  return new RaftError(
    "unavailable",
    `${rejoiningReason}. The call has had no effect: try again in a few seconds. If this lasts, run ` +
      "quorate status to see what the instance waits for",
    options,
  );
}
