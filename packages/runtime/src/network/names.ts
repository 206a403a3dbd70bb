// The wait for a name uses no `Scope`, since the released constructor takes a clock without `now`.
import type { Clock } from "../api/ports.ts";
import { setLatest } from "../base/latest.ts";

/**
 * How long to wait for a new answer if there is an earlier one, in milliseconds. The value is empirical.
 * `names.test.ts` fails with four times this value.
 */
const waitMsMax = 1000;

/** The maximum number of names whose last answer is remembered, which bounds the cache's memory. */
const nameCountMax = 1024;

/**
 * A cache for DNS lookups, which may take longer than a caller can wait: if the first of two name servers is
 * dead, every answer takes seconds. So all callers that ask for a name share one query, and an answer that comes
 * too late for one caller serves the next. If a name was resolved before, a caller waits only briefly and then
 * gets the stale answer, which is probably still right. Unlike a usual cache, this one always asks first, and
 * never hides a failure that comes in time.
 */
export class Names<Answer> {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #ask: (name: string) => Promise<Answer>;
  readonly #asked = new Map<string, Promise<Answer>>();
  /** The last answers, oldest first. */
  readonly #answers = new Map<string, Answer>();

  constructor(clock: Pick<Clock, "setTimer">, ask: (name: string) => Promise<Answer>) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** Resolves `name`. Rejects if that is not possible. */
  find(name: string): Promise<Answer> {
    const asked = this.#asked.get(name) ?? this.#askAnew(name);
    const last = this.#answers.get(name);
    if (last === undefined) return asked;
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(waitMsMax, () => resolve(last));
      asked.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  #askAnew(name: string): Promise<Answer> {
    const asked = this.#ask(name)
      .then((answer) => {
        setLatest(this.#answers, name, answer, nameCountMax);
        return answer;
      })
      .finally(() => this.#asked.delete(name));
    this.#asked.set(name, asked);
    return asked;
  }
}
