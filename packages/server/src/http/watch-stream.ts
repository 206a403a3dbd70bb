import type { ServerResponse } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  batchEvents,
  endEvent,
  progressEvent,
  type WatchPosition,
} from "@quorate/client/internal";
import type { RawWatch, WatchBatch } from "@quorate/store";

/** How much text is written at once. */
const pieceLength = 64 * 1024;

/** Sends the changes of a watch as server-sent events, no faster than the client reads them. */
export class WatchStream {
  readonly #response: ServerResponse;
  readonly #watch: RawWatch;
  readonly #start: WatchPosition;
  readonly #heartbeat: NodeJS.Timeout;
  /** Whether all that the watch has returned is written: only then may its revision be told. */
  #isWaiting = false;
  #isCurrent = false;

  /** The client already has everything up to `start`. */
  constructor(
    response: ServerResponse,
    watch: RawWatch,
    start: WatchPosition,
    heartbeatMs: number,
  ) {
    this.#response = response;
    this.#watch = watch;
    this.#start = start;
    this.#heartbeat = setInterval(() => {
      if (this.#isWaiting && !response.writableNeedDrain) this.#tellProgress();
    }, heartbeatMs);
  }

  /** Sends until the watch or the connection ends. Rejects only because of a bug. */
  async run(): Promise<void> {
    try {
      this.#write("retry: 1000\n");
      this.#tellProgress();
      while (this.#isOpen()) {
        this.#isWaiting = true;
        const batch = await this.#watch.next();
        this.#isWaiting = false;
        if (batch === undefined) break;
        await this.#send(batch);
      }
    } catch (thrown) {
      const error = apiErrorOf(thrown, "read");
      endStream(this.#response, error);
      if (error.code === "internal") throw error;
    } finally {
      clearInterval(this.#heartbeat);
      if (this.#isOpen()) this.#response.end();
    }
  }

  #isOpen(): boolean {
    return !this.#response.destroyed && !this.#response.writableEnded;
  }

  #tellProgress(): void {
    this.#write(progressEvent(this.#watch.revision, this.#isCurrent, this.#start));
  }

  async #send(batch: WatchBatch): Promise<void> {
    let text = "";
    for (const event of batchEvents(batch, this.#start)) {
      if (text.length >= pieceLength) {
        await this.#flush(text);
        if (!this.#isOpen()) return;
        text = "";
      }
      text += event;
    }
    await this.#flush(text);
    this.#isCurrent = batch.isCurrent;
    this.#heartbeat.refresh();
  }

  #write(text: string): void {
    if (this.#isOpen()) this.#response.write(text);
  }

  /** Writes, and waits for room. The timeout of the socket ends the wait for a client that never reads. */
  async #flush(text: string): Promise<void> {
    const response = this.#response;
    this.#write(text);
    if (!response.writableNeedDrain) return;
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        response.off("drain", finish).off("close", finish);
        resolve();
      };
      response.on("drain", finish).on("close", finish);
    });
    // A fast reader drains the socket without a turn of the event loop, which the replica needs.
    await nextTurn();
  }
}

/** Ends a stream of events. Says why, unless the client is not reading. */
export function endStream(response: ServerResponse, error: ApiError): void {
  if (response.destroyed || response.writableEnded) return;
  if (response.writableNeedDrain) response.destroy();
  else response.end(endEvent(error));
}
