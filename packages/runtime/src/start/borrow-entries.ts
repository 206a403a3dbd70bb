import { at, type Entry, expected, isMember, type NodeId } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { isEntryOf } from "../disk/log-reader.ts";
import { Scope } from "../time/scope.ts";
import { answerMs, askForEntries } from "./fetch-entries.ts";

type UsedRooms = RoomsWith<"network" | "peers">;

/**
 * Asks other members for evicted entries that a running replica cannot read from its own disk. An entry with
 * the same index and term is the same in every log (§5.3), so any member can supply it, also a witness.
 */
export class EntryBorrower {
  readonly #rooms: UsedRooms;
  /** Created by the first call, since a host has thousands of replicas. */
  #scope: Scope | undefined;
  #isStopped = false;

  constructor(rooms: UsedRooms) {
    this.#rooms = rooms;
  }

  /**
   * Resolves with the entries that the successive ones in `wanted` stand for: the first, and as many more as
   * one answer holds. Resolves with undefined if no member supplies them.
   */
  async borrow(wanted: readonly Entry[]): Promise<readonly Entry[] | undefined> {
    const { requests } = this.#rooms.peers;
    const { index: last, term: lastTerm } = at(wanted, wanted.length - 1);
    const missing = { first: at(wanted, 0).index, last, lastTerm };
    for (const peer of this.#lenders()) {
      if (this.#isStopped) break;
      const scope = (this.#scope ??= new Scope(this.#rooms.clock));
      try {
        const lent = await askForEntries({ requests, scope, peer, timeoutMs: answerMs }, missing);
        if (lent.every((entry, place) => isEntryOf(at(wanted, place), entry))) return lent;
      } catch (error) {
        expected(error);
      }
    }
    return undefined;
  }

  /** Ends the waits for answers. */
  stop(): void {
    this.#isStopped = true;
    this.#scope?.stop();
  }

  /** The connected members. Those that have long been silent come last, since they may not answer. */
  #lenders(): NodeId[] {
    const { node, network } = this.#rooms;
    const { contacts } = network;
    return contacts.connected
      .filter((id) => isMember(node.confState, id) || id === node.leader)
      .toSorted((a, b) => contacts.silentMs(a) - contacts.silentMs(b));
  }
}
