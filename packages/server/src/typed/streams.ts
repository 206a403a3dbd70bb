import type { Readable } from "node:stream";
import { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  endEvent,
  RequestSignal,
  resultBytesMax,
  type SentCall,
} from "@quorate/client/internal";
import type { LiveAnswer, LiveProgress } from "@quorate/typed";
import { Backlog } from "../http/backlog.ts";
import { isOpen } from "../http/event-stream.ts";
import type { HiddenErrors } from "./hidden-errors.ts";
import { Outbox } from "./outbox.ts";
import { resultFor } from "./values.ts";

/** How many live queries one handler serves at a time. */
const queryCountMax = 65_536;
/** How often a stream shows that its server is alive, in milliseconds. */
const heartbeatMs = 1000;
/**
 * For how long after its request a stream may get changes, in milliseconds. A stream usually ends long before, but it
 * does not age while its first answers are being read, and its reader may have lost its access by then.
 */
const allowedMs = 60_000;
/** After an error with one of these statuses, another server may do better. */
const ofServer: ReadonlySet<number> = new Set([410, 429, 503, 504]);

/** The longest body of an answer that leaves a client room for the rest of the event, in bytes. */
const bodyBytesMax = resultBytesMax - 128;

/** Begins to follow a call. */
type Follow = (
  call: SentCall,
  signal: RequestSignal,
  progress: LiveProgress | undefined,
) => Promise<AsyncIterable<LiveAnswer>>;

/** A stream that has begun. */
interface LiveStream {
  readonly events: Readable;
  /** The time from which its age counts. That time advances for as long as its first answers make progress. */
  readonly bornAtMs: () => number;
}

/**
 * The streams of live queries. The id of an event is the place of its query in the request. An event `end` with
 * an id ends that query, and one without an id ends the stream.
 */
export class LiveStreams {
  readonly #hidden: HiddenErrors;
  readonly #backlog = new Backlog();
  /** For each form, the JSON of the answers that somebody still follows, without its opening brace. */
  readonly #bodies = {
    data: new WeakMap<Uint8Array, Uint8Array>(),
    json: new WeakMap<Uint8Array, Uint8Array>(),
  };
  #queryCount = 0;

  constructor(hidden: HiddenErrors) {
    this.#hidden = hidden;
  }

  /**
   * Resolves once each of `calls` has its first event or, if the client `wantsProgress`, before the first one
   * runs. Rejects if this server cannot serve them now.
   */
  async open(
    calls: readonly SentCall[],
    follow: Follow,
    wantsProgress: boolean,
  ): Promise<LiveStream> {
    if (this.#queryCount + calls.length > queryCountMax) {
      throw new ApiError("busy", `this server follows ${queryCountMax} live queries at most`);
    }
    this.#queryCount += calls.length;
    const [outbox, signal] = [new Outbox(), new RequestSignal()];
    const { events } = outbox;
    const timer = setInterval(() => outbox.beat(), heartbeatMs).unref();
    events.once("close", () => {
      this.#queryCount -= calls.length;
      clearInterval(timer);
      this.#backlog.end(outbox);
      signal.abort();
    });
    const head = Promise.withResolvers<void>();
    const begin = (): Promise<unknown> => {
      head.resolve();
      return outbox.begin();
    };
    const progress = wantsProgress ? { begin, end: () => outbox.end() } : undefined;
    /** The calls whose first event does not exist yet, and those whose first event is not written yet. */
    const [unanswered, unsent] = [new Set(calls.keys()), new Set(calls.keys())];
    const askedAtMs = performance.now();
    let sentAtMs = 0;
    const deliver = async (id: number, sending: Promise<void>): Promise<void> => {
      if (unanswered.delete(id) && unanswered.size === 0) head.resolve();
      await sending;
      if (unsent.delete(id)) sentAtMs = performance.now();
    };
    const pump = async (call: SentCall, id: number): Promise<void> => {
      try {
        for await (const answer of await follow(call, signal, progress)) {
          if (!unanswered.has(id) && performance.now() - askedAtMs > allowedMs) {
            throw new ApiError("unavailable", "the stream is too old to go on: open another");
          }
          await deliver(id, this.#send(outbox, call, id, answer));
        }
      } catch (thrown) {
        if (signal.aborted) return;
        const error = this.#hidden.errorFor(thrown, "read");
        if (ofServer.has(error.status)) throw error;
        await deliver(
          id,
          outbox.send(() => [endEvent(error, String(id))]),
        );
      }
    };
    const ended = Promise.all(calls.map(pump));
    try {
      await Promise.race([ended, head.promise]);
    } catch (error) {
      events.destroy();
      throw error;
    }
    void ended
      .catch((error: unknown) => {
        signal.abort();
        unanswered.clear();
        return outbox.send(() => [endEvent(apiErrorOf(error, "read"))]);
      })
      .then(() => events.end());
    const bornAtMs = (): number =>
      unanswered.size > 0 ? performance.now() : unsent.size > 0 ? outbox.movedAtMs : sentAtMs;
    return { events, bornAtMs };
  }

  async #send(outbox: Outbox, call: SentCall, id: number, answer: LiveAnswer): Promise<void> {
    if (!isOpen(outbox.events)) return;
    const { index, bytes } = answer;
    if (bytes.length > (bodyBytesMax / 4) * 3) throw tooLarge(call);
    const form = call.args instanceof Uint8Array ? "data" : "json";
    this.#backlog.add(outbox, bytes);
    const render = (): readonly (string | Uint8Array)[] => {
      const body = this.#bodies[form].getOrInsertComputed(bytes, () =>
        Buffer.from(resultFor(call, bytes).json).subarray(1),
      );
      if (body.length > bodyBytesMax) throw tooLarge(call);
      return [`id: ${id}\ndata: {${form === "data" ? `"index":${index},` : ""}`, body, "\n\n"];
    };
    await outbox.send(render).finally(() => this.#backlog.shift(outbox));
  }
}

function tooLarge({ name }: SentCall): ApiError {
  return new ApiError("too_large", `the answer of ${name} is too large for a client: ask for less`);
}
