import { at, type Entry, expected, isMember, type NodeId } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { isEntryOf } from "../disk/log-reader.ts";
import { Scope } from "../time/scope.ts";
import { answerMs, askForEntries } from "./fetch-entries.ts";

type UsedComponents = ComponentsWith<"network" | "peers">;

/** The longest time that a member has to answer, in milliseconds. */
const answerMsMax = 60_000;

/**
 * Asks other members for evicted entries that a running replica cannot read from its own disk. An entry with
 * the same index and term is the same in every log (§5.3), so any member can supply it, also a witness.
 *
 * A replica always tries its own disk first, and borrows once three attempts have failed over two seconds.
 * It has the finding `task_failing` until the entry that failed last is read, or for a minute after that
 * failure. A leader keeps leading meanwhile, and reports no follower as stalled.
 *
 * If no member has the entries either, the leader drops them behind a snapshot. A follower stays behind if
 * the state machine takes no snapshots. A durable one can take none between a change of members and the next
 * command, so the follower then waits for that command, as the finding says.
 */
export class EntryBorrower {
  readonly #components: UsedComponents;
  /** Created by the first call, since a host has thousands of replicas. */
  #scope: Scope | undefined;
  #isStopped = false;
  /**
   * How long a member has to answer: twice as long as the last attempt has waited. On a narrow link, a fixed
   * time would discard every answer, and ask for the next one before the last has passed.
   */
  #timeoutMs = answerMs;

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /**
   * Resolves with the entries that the successive ones in `wanted` stand for: the first, and as many more as
   * one answer holds. Resolves with undefined if no member supplies them.
   */
  async borrow(wanted: readonly Entry[]): Promise<readonly Entry[] | undefined> {
    const { peers, clock } = this.#components;
    const { requests } = peers;
    const timeoutMs = this.#timeoutMs;
    let longestMs = 0;
    const { index: last, term: lastTerm } = at(wanted, wanted.length - 1);
    const missing = { first: at(wanted, 0).index, last, lastTerm };
    for (const peer of this.#lenders()) {
      if (this.#isStopped) break;
      const scope = (this.#scope ??= new Scope(clock));
      const askedAt = clock.now();
      try {
        const lent = await askForEntries({ requests, scope, peer, timeoutMs }, missing);
        if (lent.every((entry, place) => isEntryOf(at(wanted, place), entry))) {
          this.#onWaited(clock.now() - askedAt);
          return lent;
        }
      } catch (error) {
        expected(error);
      }
      longestMs = Math.max(longestMs, clock.now() - askedAt);
    }
    this.#onWaited(longestMs);
    return undefined;
  }

  /** Ends the waits for answers. */
  stop(): void {
    this.#isStopped = true;
    this.#scope?.stop();
  }

  #onWaited(ms: number): void {
    this.#timeoutMs = Math.min(answerMsMax, Math.max(answerMs, Math.ceil(2 * ms)));
  }

  /** The connected members. Those that have long been silent come last, since they may not answer. */
  #lenders(): NodeId[] {
    const { node, network } = this.#components;
    const { contacts } = network;
    return contacts.connected
      .filter((id) => isMember(node.confState, id) || id === node.leader)
      .toSorted((a, b) => contacts.silentMs(a) - contacts.silentMs(b));
  }
}
