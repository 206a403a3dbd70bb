import { PassThrough, type Readable } from "node:stream";
import { ApiError } from "@quorate/client";
import { apiErrorOf, endEvent, RequestSignal, type SentCall } from "@quorate/client/internal";
import type { LiveAnswer } from "@quorate/typed";
import { endStream, isOpen, sendEvents } from "../http/event-stream.ts";
import type { HiddenErrors } from "./hidden-errors.ts";
import { resultFor } from "./values.ts";

/** How many live queries one handler serves at a time. */
const queryCountMax = 65_536;
/** How often a stream shows that its server is alive, in milliseconds. */
const heartbeatMs = 1000;
/** After an error with one of these statuses, another server may do better. */
const ofServer: ReadonlySet<number> = new Set([410, 429, 503, 504]);

/** Begins to follow a call. */
type Follow = (call: SentCall, signal: RequestSignal) => Promise<AsyncIterable<LiveAnswer>>;

/**
 * The streams of live queries. The id of an event is the place of its query in the request. An event `end` with
 * an id ends that query, and one without an id ends the stream.
 */
export class LiveStreams {
  readonly #hidden: HiddenErrors;
  #queryCount = 0;

  constructor(hidden: HiddenErrors) {
    this.#hidden = hidden;
  }

  /** Resolves once each of `calls` has its first event. Rejects if this server cannot serve them now. */
  async open(calls: readonly SentCall[], follow: Follow): Promise<Readable> {
    if (this.#queryCount + calls.length > queryCountMax) {
      throw new ApiError("busy", `this server follows ${queryCountMax} live queries at most`);
    }
    this.#queryCount += calls.length;
    const [events, signal] = [new PassThrough().setMaxListeners(0), new RequestSignal()];
    const beat = (): unknown => isOpen(events) && !events.writableNeedDrain && events.write(":\n");
    const timer = setInterval(beat, heartbeatMs).unref();
    events.once("close", () => {
      this.#queryCount -= calls.length;
      clearInterval(timer);
      signal.abort();
    });
    const pump = async (call: SentCall, id: number, onBegun: () => void): Promise<void> => {
      try {
        for await (const { bytes } of await follow(call, signal)) {
          onBegun();
          await sendEvents(events, `id: ${id}\ndata: ${resultFor(call, bytes).json}\n\n`);
        }
      } catch (thrown) {
        const error = this.#hidden.errorFor(thrown, "read");
        if (ofServer.has(error.status)) throw error;
        onBegun();
        await sendEvents(events, endEvent(error, String(id)));
      }
    };
    const pumps: Promise<void>[] = [];
    const begun = calls.map(
      (call, id) => new Promise<void>((go) => void pumps.push(pump(call, id, go))),
    );
    const ended = Promise.all(pumps);
    try {
      await Promise.race([ended, Promise.all(begun)]);
    } catch (error) {
      events.destroy();
      throw error;
    }
    ended.then(
      () => events.end(),
      (error: unknown) => endStream(events, apiErrorOf(error, "read")),
    );
    return events;
  }
}
