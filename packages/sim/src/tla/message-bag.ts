import type { EntryId } from "@quorate/core";
import { isRequest, type TlaSpoken } from "./numbering.ts";
import type { Place } from "./trace-buffer.ts";
import type { TlaMessage } from "./event.ts";

/**
 * A Ready that a host took. In the specification, this is the moment when everything up to now becomes
 * durable and is sent.
 */
export interface ReadyMark {
  readonly place: Place;
  /** What the node's disk holds once the Ready is done. */
  readonly durable: Durable;
  /** Whether any message that it sent had an effect. */
  isNeeded: boolean;
  /** Whether the node has restarted without this Ready, whose appends may still be on their way. */
  isLost?: true;
}

/** What a node knows after a restart. */
export interface Durable {
  readonly term: number;
  readonly vote: number;
  readonly last: EntryId;
  readonly commitIndex: number;
}

/** A message in flight, in the specification. */
export interface Copy {
  readonly message: TlaMessage;
  readonly mark: ReadyMark;
  /** For a request: the place in the trace where it was created. */
  readonly sending: Place | undefined;
}

/**
 * The messages in flight, as the specification counts them: each is received once. If the network repeats a
 * request, it must have been sent twice, at the same place; if it repeats an answer, that is not in the
 * trace.
 */
export class MessageBag {
  readonly #waiting = new Map<string, Copy[]>();
  /** The last copy of each request, received or not. */
  readonly #requests = new Map<string, Copy>();

  /** Adds a message that was sent. */
  send(message: TlaSpoken, copy: Copy): void {
    const key = keyOf(message);
    this.#waiting.getOrInsert(key, []).push(copy);
    if (isRequest(message)) this.#requests.set(key, copy);
  }

  /** Removes a message that has arrived; if there are several equal ones, the oldest. */
  take(message: TlaSpoken): Copy | undefined {
    const key = keyOf(message);
    const copy = this.#waiting.get(key)?.shift() ?? this.#repeat(key);
    if (copy !== undefined) copy.mark.isNeeded = true;
    return copy;
  }

  #repeat(key: string): Copy | undefined {
    const copy = this.#requests.get(key);
    if (copy?.sending !== undefined) copy.sending.count += 1;
    return copy;
  }
}

/** For the specification, two messages with the same key are the same. */
function keyOf(message: TlaSpoken): string {
  const { kind, from, to, term } = message;
  const envelope = `${kind} ${from} ${to} ${term}`;
  switch (message.kind) {
    case "request-vote":
      return `${envelope} ${message.last.term}/${message.last.index}`;
    case "request-vote-response":
      return `${envelope} ${message.granted}`;
    case "append-entries": {
      const { prev, entries, commitIndex } = message;
      return `${envelope} ${prev.term}/${prev.index} ${entries.length} ${commitIndex}`;
    }
    case "append-entries-response":
      return `${envelope} ${message.matchIndex}`;
    case "append-entries-rejection":
      return `${envelope} ${message.prevIndex}`;
    case "heartbeat":
      return `${envelope} ${message.commitIndex}`;
    case "heartbeat-response":
      return envelope;
  }
}
