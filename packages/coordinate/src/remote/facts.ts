import { expected } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { Link, Remote } from "../link/link.ts";
import type { Facts, FactsProtocol } from "./protocol.ts";

/**
 * The facts about a member on another thread, for methods that cannot wait, such as `status`. The member
 * is asked when a fact is needed, so an application that needs none spends no time on them.
 *
 * Asking blocks this thread until the member has finished its current slice of work. After 3 s, the last known
 * value is used instead.
 */
export class RemoteFacts {
  readonly #link: Link;
  readonly #remote: Remote<FactsProtocol>;
  readonly #clock: Clock;
  /** For each fact that was asked in this iteration of the event loop, how many batches had arrived by then. */
  readonly #askedAt = new Map<keyof Facts, number>();
  #known: Facts;

  constructor(link: Link, clock: Clock, known: Facts) {
    this.#link = link;
    this.#remote = link.remote();
    this.#clock = clock;
    this.#known = known;
  }

  /** Asks for a fact. If the member has ended or does not respond, returns its last answer. */
  current<Name extends keyof Facts>(name: Name): Facts[Name] {
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- no fact has arguments
      this.#known[name] = this.#remote.ask(name, [] as never) as Facts[Name];
    } catch (error) {
      expected(error);
    }
    return this.#known[name];
  }

  /**
   * Returns a fact as `current` does, but asks only once until this iteration of the event loop ends or the
   * member sends something. A server reads some facts for every request.
   */
  recent<Name extends keyof Facts>(name: Name): Facts[Name] {
    const { receivedCount } = this.#link;
    if (this.#askedAt.get(name) === receivedCount) return this.#known[name];
    if (this.#askedAt.size === 0) this.#clock.defer(() => this.forget());
    this.#askedAt.set(name, receivedCount);
    return this.current(name);
  }

  /** Makes `recent` ask again. */
  forget(): void {
    this.#askedAt.clear();
  }

  /** Replaces the last answers, once the member has ended. */
  settle(change: (known: Facts) => Facts): void {
    this.#known = change(this.#known);
  }
}
