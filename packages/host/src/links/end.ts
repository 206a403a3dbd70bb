import type { NodeId } from "@quorate/core";
import { isSamePoint, Overtaking, type Timer } from "@quorate/runtime";
import { frameHeaderBytes, frameTypeOf } from "@quorate/wire";
import type { GroupId } from "../api/ids.ts";
import type { Route } from "./bundle.ts";
import type { Card } from "./card.ts";
import { Flow } from "./fair-queue.ts";
import type { Session } from "./session.ts";

/**
 * One endpoint of a virtual connection between two *copies*, which are the replicas of one group on two
 * hosts. It is like a socket on top of the hosts' session, and lasts no longer than that. It holds the
 * *cards* (handshakes) that were sent and accepted, and sorts outgoing frames into three queues, so that
 * heartbeats do not wait behind entries, nor entries behind a snapshot.
 */
export class End {
  readonly session: Session;
  /** Unique within this run of the host. Frames name both ends, and reach no other. */
  readonly number: number;
  /** The card of the other copy, while this copy accepts it. */
  admitted: Card | undefined;
  /** Runs while the connection lingers, after the peer has ceased to be a member. */
  leaving: Timer | undefined;
  /** Why there is no connection, as last reported to the replica. */
  problem: string | undefined;
  readonly #group: GroupId;
  #shown: Card | undefined;
  /** Set while each copy accepts the other. */
  #route: Route | undefined;
  readonly #overtaking = new Overtaking();
  /**
   * The queues in the session's fair queue. `#ordered` has appends and forwarded commands, `#urgent` the
   * frames that may overtake those, such as heartbeats and votes, and `#bulk` the chunks of snapshots.
   */
  readonly #urgent = new Flow();
  readonly #ordered = new Flow();
  readonly #bulk = new Flow();

  constructor(session: Session, group: GroupId, number: number) {
    this.#group = group;
    this.session = session;
    this.number = number;
  }

  /** The node at the other end, while the two are connected. */
  get peer(): NodeId | undefined {
    return this.#route && this.admitted?.node;
  }

  /** The bytes that wait in the three queues. */
  get queuedBytes(): number {
    return this.#urgent.bytes + this.#ordered.bytes + this.#bulk.bytes;
  }

  /** The card that was last given to the session for the other host. */
  get shown(): Card | undefined {
    return this.#shown;
  }

  /** Sends `card` to the other host, unless it says the same as the last one. */
  show(card: Card): void {
    const shown = this.#shown;
    const isSame =
      shown?.seen === card.seen &&
      shown.origin === card.origin &&
      isSamePoint(shown.point, card.point) &&
      shown.refusal?.message === card.refusal?.message &&
      shown.wanted.join() === card.wanted.join();
    if (isSame) return;
    this.#shown = card;
    this.session.show(this.#group, card);
  }

  /** Allows frames to be sent, to the end with the number `to`. */
  connect(to: number): void {
    this.#route = { group: this.#group, from: this.number, to };
  }

  /** Drops the queued frames, and refuses further ones. */
  disconnect(): void {
    this.#route = undefined;
    this.session.clear(this.#urgent);
    this.session.clear(this.#ordered);
    this.session.clear(this.#bulk);
  }

  /** Sends an encoded frame. Returns false if it was dropped. */
  send(chunks: readonly Uint8Array[]): boolean {
    const [route, type] = [this.#route, frameTypeOf(chunks)];
    if (route === undefined || type === undefined) return false;
    let bytes = -frameHeaderBytes;
    for (const chunk of chunks) bytes += chunk.length;
    const parcel = { route, type, chunks, skippedBytes: frameHeaderBytes, bytes };
    if (type === "snapshot-chunk") return this.session.send(this.#bulk, parcel);
    const isUrgent = this.#overtaking.allows(chunks, this.#ordered.bytes);
    return this.session.send(isUrgent ? this.#urgent : this.#ordered, parcel);
  }

  /** See `Network.dropAppends`. */
  dropAppends(): void {
    this.session.withdraw(this.#ordered, ({ type }) => type === "raft");
  }

  /** Resolves once no frame waits, apart from those of snapshots. */
  async drained(): Promise<void> {
    for (const flow of [this.#ordered, this.#urgent]) {
      if (flow.bytes > 0) await new Promise<void>((resolve) => (flow.onEmpty = resolve));
    }
  }
}
