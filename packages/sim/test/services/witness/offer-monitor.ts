import type { NodeId } from "@quorate/core";
import { decodeOfferedBytes, methods, type ReplicaStatus } from "@quorate/runtime";
import { decodeCall, decodeCallResult, type Frame } from "@quorate/wire";
import type { Link } from "../../../src/whole/ports/network-deps.ts";

/**
 * Follows the *offers* of each witness, to say why its disk has become full. An offer is how many bytes of
 * entries the witness will still take, which it advertises to its leader like a receive window. The offer that
 * matters is the one which the leader's uncommitted commands began to exceed, since the last ones are small in
 * any case.
 */
export class OfferMonitor {
  readonly #isWitness: (id: NodeId) => boolean;
  /** The open questions for an offer, each as its sender, its witness and its request. */
  readonly #questions = new Set<string>();
  /** The offers on their way, by their link and the number of their frame. */
  readonly #answers = new Map<string, number>();
  /** For each witness, the last offer that a leader's commands have fitted, and the last one that was exceeded. */
  readonly #offeredBytes = new Map<NodeId, number>();
  readonly #exceededBytes = new Map<NodeId, number>();
  /** The witnesses that were not connected to a leader when it exceeded their offer, and have yet to catch up. */
  readonly #missed = new Set<NodeId>();
  readonly #uncommittedBytes = new Map<NodeId, number>();

  constructor(isWitness: (id: NodeId) => boolean) {
    this.#isWitness = isWitness;
  }

  onSent({ from, to }: Link, { type, payload }: Frame, number: number): void {
    if (type === "call" && this.#isWitness(to)) {
      const { method, requestId } = decodeCall(payload);
      if (method === methods.askWitness) this.#questions.add(`${from} ${to} ${requestId}`);
    } else if (type === "call-result" && this.#isWitness(from)) {
      const answer = decodeCallResult(payload);
      if (!this.#questions.delete(`${to} ${from} ${answer.requestId}`) || !answer.ok) return;
      this.#answers.set(`${from} ${to} ${number}`, decodeOfferedBytes(answer.result) ?? Infinity);
    }
  }

  onArrived({ from, to }: Link, number: number): void {
    if (!this.#isWitness(from)) return;
    const bytes = this.#answers.get(`${from} ${to} ${number}`);
    // The commands can only begin to exceed an offer that they have fitted.
    if (bytes === undefined || bytes < (this.#uncommittedBytes.get(to) ?? 0)) return;
    this.#offeredBytes.set(from, bytes);
    // An excess that has been committed, and has left the witness a larger offer than before, explains nothing.
    const hasRecovered = bytes > (this.#exceededBytes.get(from) ?? Infinity);
    if (hasRecovered && this.#uncommittedBytes.get(to) === 0) this.#exceededBytes.delete(from);
  }

  onStatus({ id, last, progress, uncommittedBytes, connected }: ReplicaStatus): void {
    for (const peer of progress) if (peer.matchIndex === last.index) this.#missed.delete(peer.id);
    const earlierBytes = this.#uncommittedBytes.get(id) ?? 0;
    this.#uncommittedBytes.set(id, uncommittedBytes);
    for (const [witness, bytes] of this.#offeredBytes) {
      if (earlierBytes <= bytes && uncommittedBytes > bytes) {
        this.#exceededBytes.set(witness, bytes);
        if (!connected.includes(witness)) this.#missed.add(witness);
      }
    }
  }

  /** Which offer of the witness `id` was exceeded last. */
  describe(id: NodeId): string {
    const bytes = this.#exceededBytes.get(id);
    const offer = bytes === undefined ? "no offer" : `an offer of ${Math.floor(bytes / 1024)} KiB`;
    return `the uncommitted commands have exceeded ${offer}${this.#missed.has(id) ? " while it was away" : ""}`;
  }
}
