import type { Clock } from "../api/ports.ts";

/** How long to wait for a new answer if there is an earlier one, in milliseconds. */
const waitMsMax = 1000;

/** The maximum number of names whose last answer is remembered. */
const nameCountMax = 1024;

/**
 * Finds out what names stand for, which may take longer than whoever asks can wait: if the first of two name
 * servers is dead, every answer takes seconds. So all who ask for a name share one question, and an answer
 * that comes too late for one of them serves the next. A name that was answered before holds nobody up for
 * long: it probably still stands for the same.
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

  /** What `name` stands for. Rejects if that cannot be found out. */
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
        this.#remember(name, answer);
        return answer;
      })
      .finally(() => this.#asked.delete(name));
    this.#asked.set(name, asked);
    return asked;
  }

  #remember(name: string, answer: Answer): void {
    this.#answers.delete(name);
    this.#answers.set(name, answer);
    const [oldest = name] = this.#answers.keys();
    if (this.#answers.size > nameCountMax) this.#answers.delete(oldest);
  }
}
