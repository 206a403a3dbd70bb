import { type ConfState, isMember, membersOf, type NodeId } from "@quorate/core";
import type { PeerContact } from "../api/observations.ts";
import { blockedPeer, namesBlockedPeer } from "../api/peer-texts.ts";
import type { Clock } from "../api/ports.ts";

/** Part of the reason for a failed attempt, if the peer's system accepted the connection and nothing answered. */
export const blockedPeerHint: string = `${blockedPeer}, or large packets may get lost on the way: check the MTU`;

/** A node that this one is, was, or tries to be connected to. */
interface Contact {
  connected: boolean;
  sinceMs: number;
  lostReason: string | undefined;
  heardAtMs: number | undefined;
}

/**
 * Records which nodes are connected, why others no longer are, and when each was last heard from. The replica's
 * status reports this, and its components ask it whether a peer seems to be running.
 */
export class Contacts {
  readonly #clock: Clock;
  readonly #startedMs: number;
  /** Members, and other nodes while they are connected. */
  readonly #contacts = new Map<NodeId, Contact>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startedMs = clock.now();
  }

  /** The ids of connected nodes, ascending. */
  get connected(): readonly NodeId[] {
    const connected = [...this.#contacts].filter(([, contact]) => contact.connected);
    return connected.map(([id]) => id).sort((a, b) => a - b);
  }

  /** How long this node has been running, in milliseconds. */
  get runningMs(): number {
    return this.#clock.now() - this.#startedMs;
  }

  isConnected(peer: NodeId): boolean {
    return this.#contacts.get(peer)?.connected === true;
  }

  /** Whether `peer` is connected, or its system still accepts connections for it. */
  seemsRunning(peer: NodeId): boolean {
    return this.isConnected(peer) || namesBlockedPeer(this.#contacts.get(peer)?.lostReason);
  }

  /** For how long nothing has arrived from `peer`, in milliseconds; `Infinity` if nothing ever has. */
  silentMs(peer: NodeId): number {
    return this.#clock.now() - (this.#contacts.get(peer)?.heardAtMs ?? -Infinity);
  }

  onConnected(peer: NodeId): void {
    const contact = this.#of(peer);
    contact.connected = true;
    contact.sinceMs = this.#clock.now();
    contact.lostReason = undefined;
  }

  /** The connection to `peer` was lost. This is remembered if it is one of `members`. */
  onDisconnected(peer: NodeId, reason: string, members: ConfState): void {
    const contact = this.#of(peer);
    contact.connected = false;
    contact.sinceMs = this.#clock.now();
    contact.lostReason = reason;
    this.#forgetOthers(members);
  }

  /** No connection to `peer` could be made. */
  onConnectFailed(peer: NodeId, reason: string, members: ConfState): void {
    if (!isMember(members, peer) || this.isConnected(peer)) return;
    this.#of(peer).lostReason = reason;
  }

  /** The members from now on. A new member counts as away only since it became one. */
  onMembers(members: ConfState): void {
    const sinceMs = this.#clock.now();
    for (const id of membersOf(members)) {
      if (!this.#contacts.has(id)) this.#contacts.set(id, { ...this.#newContact(), sinceMs });
    }
  }

  /** Something has just arrived from `peer`. */
  onHeard(peer: NodeId, members: ConfState, now: number = this.#clock.now()): void {
    const known = this.#contacts.get(peer);
    if (known !== undefined) known.heardAtMs = now;
    else if (isMember(members, peer)) this.#of(peer).heardAtMs = now;
  }

  /** No node is connected any more. */
  clear(): void {
    this.#contacts.clear();
  }

  /** What is known about each of `members` except `self`. */
  report(
    members: ConfState,
    self: NodeId,
    stalledMs: (peer: NodeId) => number,
  ): readonly PeerContact[] {
    const now = this.#clock.now();
    return membersOf(members)
      .filter((id) => id !== self)
      .map((id) => {
        const contact = this.#contacts.get(id) ?? this.#newContact();
        const { connected, sinceMs, lostReason, heardAtMs } = contact;
        const heardAgoMs = heardAtMs === undefined ? undefined : now - heardAtMs;
        const forMs = now - sinceMs;
        return { id, connected, forMs, lostReason, heardAgoMs, stalledMs: stalledMs(id) };
      });
  }

  #forgetOthers(members: ConfState): void {
    for (const [id, { connected }] of this.#contacts) {
      if (!connected && !isMember(members, id)) this.#contacts.delete(id);
    }
  }

  #of(peer: NodeId): Contact {
    const known = this.#contacts.get(peer);
    if (known !== undefined) return known;
    const contact = this.#newContact();
    this.#contacts.set(peer, contact);
    return contact;
  }

  #newContact(): Contact {
    const sinceMs = this.#startedMs;
    return { connected: false, sinceMs, lostReason: undefined, heardAtMs: undefined };
  }
}
