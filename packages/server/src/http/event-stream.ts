import type { Writable } from "node:stream";
import { setImmediate as nextIteration } from "node:timers/promises";
import type { ApiError } from "@quorate/client";
import { endEvent, eventStreamType } from "@quorate/client/internal";
import type { HttpAnswer } from "./answer.ts";

/** The head of a stream of events that ends by itself. Proxies must neither compress nor collect events. */
export const eventsHead: Omit<HttpAnswer, "body"> = {
  status: 200,
  index: undefined,
  contentType: eventStreamType,
  headers: { "cache-control": "no-store, no-transform", "x-accel-buffering": "no" },
};

/** The head of any other stream of events. The next attempt may reach another node. */
export const streamHead: Omit<HttpAnswer, "body"> = {
  ...eventsHead,
  headers: { ...eventsHead.headers, connection: "close" },
};

/** Whether more can be written to `response`. */
export function isOpen(response: Writable): boolean {
  return !response.destroyed && !response.writableEnded;
}

/**
 * Writes, and waits until the socket drains. The timeout of the socket ends the wait for a client that never
 * reads.
 */
export async function sendEvents(response: Writable, text: string | Uint8Array): Promise<void> {
  if (!isOpen(response) || response.write(text)) return;
  await new Promise<void>((resolve) => {
    const finish = (): void => {
      response.off("drain", finish).off("close", finish);
      resolve();
    };
    response.on("drain", finish).on("close", finish);
  });
  // A fast reader drains the socket without an iteration of the event loop, which the replica needs.
  await nextIteration();
}

/** Ends a stream of events. Says why, unless the client is not reading. */
export function endStream(response: Writable, error: ApiError): void {
  if (!isOpen(response)) return;
  if (response.writableNeedDrain) response.destroy();
  else response.end(endEvent(error));
}
