import { createParser, type EventSourceMessage } from "eventsource-parser";
import { CallError, callErrorOf, Deadline, type ErrorJson, isDenial, request } from "./call.ts";
import { trusted } from "./decode.ts";

/** The longest event, in characters: a value of 1 MiB has up to six times as many in JSON. */
const eventLengthMax = 8 * 1024 * 1024;

/** A stream that ends sooner has failed, in milliseconds. */
const lifeMsMin = 1000;

/** An event, and whether an application that has mounted the page lets this viewer only read. */
interface StreamEvent extends EventSourceMessage {
  readonly isReadOnly: boolean;
  /** Whether that application is a client of the group, and no member. */
  readonly isOfClient: boolean;
}

/**
 * The server-sent events at `path`; an `EventSource` could not send the token. Returns when an application
 * ends the stream, as it does from time to time. Throws when it ends otherwise, breaks, or is silent for
 * `silenceMs`. Leaving the loop closes the connection.
 */
export async function* eventsAt(
  path: string,
  signal: AbortSignal,
  silenceMs: number,
): AsyncGenerator<StreamEvent, undefined> {
  const deadline = new Deadline(signal, silenceMs);
  try {
    const { body, headers } = await request(path, deadline.signal);
    const access = headers.get("x-quorate-access");
    const isOfClient = headers.get("x-quorate-store") === "client";
    const mayEndMs = access === null ? Infinity : performance.now() + lifeMsMin;
    const reader = body?.getReader();
    const decoder = new TextDecoder();
    const events: EventSourceMessage[] = [];
    const parser = createParser({
      onEvent: (event) => events.push(event),
      maxBufferSize: eventLengthMax,
    });
    for (;;) {
      const chunk = await reader?.read();
      if (chunk?.value === undefined && performance.now() > mayEndMs) return;
      if (chunk?.value === undefined) throw callErrorOf(undefined);
      deadline.renew();
      parser.feed(decoder.decode(chunk.value, { stream: true }));
      for (const event of events.splice(0)) {
        if (event.event === "end") throw new CallError(trusted<ErrorJson>(event.data));
        yield { ...event, isReadOnly: access === "read", isOfClient };
      }
    }
  } finally {
    deadline.end();
  }
}

/** Resolves after `ms`, or as soon as `signal` is aborted. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  const over = new Deadline(signal, ms).signal;
  if (!over.aborted) await new Promise((resolve) => over.addEventListener("abort", resolve));
}

/**
 * Runs `attempt` again and again until `signal` is aborted or access is denied. After each failure it waits
 * longer, up to 4 s, unless the attempt has called `onWorking`.
 */
export async function keepTrying(
  attempt: (onWorking: () => void) => Promise<void>,
  onFailure: (error: CallError) => void,
  signal: AbortSignal,
): Promise<void> {
  let failureCount = 0;
  while (!signal.aborted) {
    try {
      await attempt(() => {
        failureCount = 0;
      });
    } catch (thrown) {
      if (signal.aborted) return;
      const error = callErrorOf(thrown);
      onFailure(error);
      if (isDenial(error)) return;
      // By chance, so that the pages of a node that has restarted do not all come back at once.
      await pause(Math.min(4000, 500 * 2 ** failureCount++) * (1 - Math.random() / 2), signal);
    }
  }
}
