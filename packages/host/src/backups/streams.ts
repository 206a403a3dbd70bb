import { ignoreError, type NodeId, RaftError } from "@quorate/core";
import {
  type Clock,
  type Pipe,
  type Random,
  randomUint52,
  type Scope,
  type Timer,
} from "@quorate/runtime";
import type { Requests } from "../api/ports.ts";
import type { BackupDeps } from "./deps.ts";
import { encodeBackupRequest } from "./messages.ts";

/** How long the reader of a stream may pause, in milliseconds. After that, it is taken to be gone. */
export const pauseMsMax = 60_000;

interface Offer {
  readonly pipe: Pipe;
  readonly reader: NodeId;
  /** Runs while nobody reads. */
  timer: Timer | undefined;
}

/**
 * Moves bytes from one host to another, in order. The sender offers a pipe under a number, and the receiver
 * asks for one chunk after another. No request is repeated, so a stream fails with the link.
 */
export class Streams {
  readonly #links: Requests;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #offers = new Map<number, Offer>();

  constructor({ links, clock, random }: Pick<BackupDeps, "links" | "clock" | "random">) {
    this.#links = links;
    this.#clock = clock;
    this.#random = random;
    // A copy makes one backup at a time, so one whose reader is gone must not wait for the timer.
    links.onLinkEnded((host) => {
      for (const [stream, { reader }] of this.#offers) {
        if (reader !== host) continue;
        this.drop(stream, new RaftError("unavailable", `the link to host ${host} has ended`));
      }
    });
  }

  /** Lets the host `reader` read `pipe`. The number is random, so that none of an earlier process fits. */
  offer(pipe: Pipe, reader: NodeId): number {
    const stream = randomUint52(this.#random);
    const offer: Offer = { pipe, reader, timer: undefined };
    this.#offers.set(stream, offer);
    this.#awaitReader(stream, offer);
    return stream;
  }

  /** Answers a receiver with the next chunk, or with no bytes at the end. */
  async read(stream: number): Promise<Uint8Array> {
    const offer = this.#offers.get(stream);
    if (offer === undefined) throw new RaftError("unavailable", "the transfer was given up");
    offer.timer?.cancel();
    let chunk: Uint8Array | undefined;
    try {
      chunk = await offer.pipe.read();
    } finally {
      if (chunk === undefined) this.drop(stream);
      else if (this.#offers.has(stream)) this.#awaitReader(stream, offer);
    }
    return chunk ?? new Uint8Array(0);
  }

  /** Ends an offer, and fails its writer if that has not finished. */
  drop(stream: number, error?: RaftError): void {
    const offer = this.#offers.get(stream);
    this.#offers.delete(stream);
    offer?.timer?.cancel();
    offer?.pipe.fail(error);
  }

  /** Ends all offers. */
  close(): void {
    for (const stream of this.#offers.keys()) this.drop(stream);
  }

  /** Yields what the host `from` offers as `stream`, and waits for each chunk for at most `chunkMsMax`. */
  async *receive(
    from: NodeId,
    stream: number,
    scope: Scope,
    chunkMsMax: number = Infinity,
  ): AsyncGenerator<Uint8Array, void> {
    const request = encodeBackupRequest({ method: "read", stream });
    let isWhole = false;
    try {
      while (!isWhole) {
        const asking = this.#links.ask(from, "backup", request, Math.min(chunkMsMax, scope.leftMs));
        const chunk = await scope.wait(`the state from host ${from}`, asking);
        isWhole = chunk.length === 0;
        if (!isWhole) yield chunk;
      }
    } finally {
      if (!isWhole) this.decline(from, stream);
    }
  }

  /** Tells the host `from` that nobody will read its `stream` any further. */
  decline(from: NodeId, stream: number): void {
    const request = encodeBackupRequest({ method: "drop", stream });
    this.#links.ask(from, "backup", request, pauseMsMax).catch(ignoreError);
  }

  #awaitReader(stream: number, offer: Offer): void {
    offer.timer = this.#clock.setTimer(pauseMsMax, () => {
      const reason = `the receiver of a state has read nothing for ${pauseMsMax / 1000} s`;
      this.drop(stream, new RaftError("unavailable", reason));
    });
  }
}
