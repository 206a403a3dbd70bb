import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { parseJson, textsOf } from "../../json.ts";
import { fetchFresh } from "../../processes/fetch.ts";
import { until } from "../until.ts";
import { hub } from "./addresses.ts";

/** Each caller waits for its answer, and two callers share each lock. */
const callers = ["a", "a", "b", "b"];
const restMs = 200;
/** This is longer than any call of the application waits, so it ends only a request that gets no answer. */
const answerMs = 90_000;

/** What the pods of one namespace have reported. */
interface Reports {
  /** The slots that the job has run. */
  readonly slot: number[];
  /** For each pod that has got SIGTERM, the milliseconds since its last request. */
  readonly quiet: number[];
}

const reports = new Map<string, Reports>();

/** Listens for the reports of `app.mjs`. */
export async function listenToPods(): Promise<void> {
  const server = createServer(({ url = "" }, response) => {
    const [, namespace = "", what, value] = url.split("/");
    if (what === "slot" || what === "quiet") reports.get(namespace)?.[what].push(Number(value));
    response.setHeader("connection", "close").end();
  });
  await once(server.listen(9100, hub).unref(), "listening");
}

/** What the callers have seen during one step. */
export interface Observed {
  readonly answeredCount: number;
  /** For each request that failed, the code with which the application answered, or that of the connection. */
  readonly failures: readonly string[];
  /** The longest time in which no request succeeded. */
  readonly pauseMs: number;
  /** The shortest time between a pod's last request and its SIGTERM; infinite if no pod was stopped. */
  readonly quietMs: number;
}

/** Requests to the Service of an `app.mjs`, each of which takes a lock and writes twice. */
export class Load {
  readonly #origin: string;
  readonly #reports: Reports = { slot: [], quiet: [] };
  /** The number that each acknowledged request has drawn, by the id of the request. */
  readonly #drawn = new Map<string, string>();
  #nextId = 0;

  constructor(namespace: string, address: string) {
    this.#origin = `http://${address}:3000`;
    reports.set(namespace, this.#reports);
  }

  /**
   * Runs `step` under load. Rejects if requests or the job do not go on afterwards, or if any step so far has
   * lost an acknowledged write, given a lock to two holders, or run a slot twice.
   */
  async during(step: () => Promise<unknown>): Promise<Observed> {
    await until("the Service leads to a pod", () => this.#get("drawn"));
    const { slot: slots, quiet } = this.#reports;
    quiet.length = 0;
    const failures: string[] = [];
    const countBefore = this.#drawn.size;
    let [isOver, lastAt, pauseMs] = [false, performance.now(), 0];
    const calls = callers.map(async (counter) => {
      for (; !isOver; await sleep(restMs)) {
        const id = String(this.#nextId++);
        try {
          this.#drawn.set(id, await this.#get(`draw/${counter}/${id}`));
          pauseMs = Math.max(pauseMs, performance.now() - lastAt);
          lastAt = performance.now();
        } catch (error) {
          failures.push(reasonOf(error));
        }
      }
    });
    try {
      await step();
      const [drawnCount, slotCount] = [this.#drawn.size, slots.length];
      await until("requests succeed", () => this.#drawn.size > drawnCount + 2 * callers.length);
      await until("the job runs", () => slots.length > slotCount);
    } finally {
      isOver = true;
      await Promise.all(calls);
    }
    await this.#check();
    const answeredCount = this.#drawn.size - countBefore;
    return { answeredCount, failures, pauseMs, quietMs: Math.min(...quiet) };
  }

  async #check(): Promise<void> {
    const stored = textsOf(parseJson(await until("the keys are read", () => this.#get("drawn"))));
    const lost = [...this.#drawn].filter(([id, number]) => stored.get(id) !== number);
    const counts = {
      "acknowledged writes were lost": lost.length,
      "numbers were drawn twice": this.#drawn.size - new Set(this.#drawn.values()).size,
      "slots ran twice": this.#reports.slot.length - new Set(this.#reports.slot).size,
    };
    for (const [what, count] of Object.entries(counts)) {
      if (count > 0) throw new Error(`${count} ${what}`);
    }
  }

  async #get(path: string): Promise<string> {
    const signal = AbortSignal.timeout(answerMs);
    const answer = await fetchFresh(`${this.#origin}/${path}`, { signal });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${answer.status} ${text}`);
    return text;
  }
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? error.cause.message : error.message;
}
