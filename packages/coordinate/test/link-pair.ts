import type { Clock } from "@quorate/runtime";
import { Link } from "../src/link/link.ts";
import type { Batch } from "../src/link/packing.ts";

/**
 * One direction of a pair. Its batches arrive in a later iteration of the event loop, and not while it is
 * stalled.
 */
class Way {
  readonly batches: Batch[] = [];
  sentCount = 0;
  readonly #clock: Clock;
  readonly #receiver: () => Link;
  #isStalled = false;

  constructor(clock: Clock, receiver: () => Link) {
    this.#clock = clock;
    this.#receiver = receiver;
  }

  readonly send = (batch: Batch): void => {
    this.sentCount += 1;
    this.batches.push(structuredClone(batch));
    this.#clock.defer(() => this.deliver());
  };

  deliver(): void {
    while (!this.#isStalled && this.batches.length > 0) {
      this.#receiver().receive(this.batches.shift() ?? []);
    }
  }

  /** Holds back all batches until the returned function is called. */
  stall(): () => void {
    this.#isStalled = true;
    return () => {
      this.#isStalled = false;
      this.#clock.defer(() => this.deliver());
    };
  }
}

/** Both sides of a link, on one thread. A question is answered at once, unless its way is stalled. */
export class LinkPair {
  readonly application: Link;
  readonly member: Link;
  readonly toMember: Way;
  readonly toApplication: Way;
  /** How often the application has blocked for a reply in vain. */
  timeoutCount = 0;

  constructor(clock: Clock) {
    const replies: Batch[] = [];
    this.toMember = new Way(clock, () => this.member);
    this.toApplication = new Way(clock, () => this.application);
    const awaitReply = (timeoutMs: number): Batch | undefined => {
      if (timeoutMs > 0) this.toMember.deliver();
      if (timeoutMs > 0 && replies.length === 0) this.timeoutCount += 1;
      return replies.shift();
    };
    const reply = (batch: Batch): void => void replies.push(structuredClone(batch));
    this.application = new Link({ send: this.toMember.send, awaitReply }, clock);
    this.member = new Link({ send: this.toApplication.send, reply }, clock);
  }
}
