import type { LogIndex } from "@quorate/core";
import { allEnded, type Scope, SequenceWindow } from "@quorate/runtime";
import { ApiError } from "../api/error.ts";
import { sealHeader, sessionHeader } from "../api/idempotency.ts";
import { decodeSession } from "./decode.ts";
import type { Reply } from "./transport.ts";
import type { AttemptOptions, ClientRequest } from "./request.ts";
import { withTimeLeft } from "./scope.ts";

/**
 * How long the group remembers an unused session, in milliseconds: longer than a call may take. A client
 * that comes back later opens another one.
 */
export const sessionTtlMs = 600_000;
/**
 * Sessions are numbered by log index, and a group that was recovered or restored uses some indexes again. So
 * two clients may have the same session. They begin to count at random numbers, so that
 * neither gets the answers to the other's writes.
 */
function firstSequence(): number {
  return 1 + (crypto.getRandomValues(new Uint32Array(1))[0] ?? 0);
}

/** How the group identifies a client, and the numbers of its writes. */
interface Identity {
  readonly session: LogIndex;
  /** Shows that the session is this user's. */
  readonly seal: string;
  readonly window: SequenceWindow;
}

/** Sends a request until it is answered. */
type Send = (request: ClientRequest, options: AttemptOptions) => Promise<Reply>;

/** The request that opens a session for `write`. */
export type Opener = (write: ClientRequest) => Pick<ClientRequest, "path" | "body">;

/** Makes the writes of one client, each of which takes effect once, however often it has to be repeated. */
export class ClientSession {
  readonly #send: Send;
  readonly #opener: Opener;
  #identity: Identity | undefined;
  #opening: Promise<unknown> | undefined;

  constructor(send: Send, opener: Opener) {
    this.#opener = opener;
    this.#send = send;
  }

  /** Makes `request` in a session, which is opened first if there is none. Rejects with an `ApiError`. */
  async write(request: ClientRequest, options: AttemptOptions, scope: Scope): Promise<Reply> {
    for (;;) {
      const identity = await this.#opened(request, options, scope);
      const sequence = identity.window.begin();
      if (sequence === undefined) {
        // Too many writes are waiting for the oldest one, so the next ones get another session.
        this.#leave(identity);
        continue;
      }
      try {
        return await this.#make(request, identity, sequence, withTimeLeft(scope, options));
      } catch (error) {
        if (!isUnknownSession(error)) throw error;
        this.#leave(identity);
        if (scope.isOverdue()) {
          throw new ApiError("unavailable", "the session had expired", { cause: error });
        }
      }
    }
  }

  async #make(
    request: ClientRequest,
    { session, seal, window }: Identity,
    sequence: number,
    options: AttemptOptions,
  ): Promise<Reply> {
    const headers = {
      ...request.headers,
      "x-quorate-session": sessionHeader(session, sequence, window.floor),
      [sealHeader]: seal,
    };
    try {
      return await this.#send({ ...request, headers }, options);
    } finally {
      window.end(sequence);
    }
  }

  /** Starts no more writes in this session. */
  #leave(identity: Identity): void {
    if (this.#identity === identity) this.#identity = undefined;
  }

  /** The client's session. If several writes need one at the same time, only one of them opens it. */
  async #opened(write: ClientRequest, options: AttemptOptions, scope: Scope): Promise<Identity> {
    for (;;) {
      if (this.#identity !== undefined) return this.#identity;
      if (this.#opening === undefined) return this.#open(write, withTimeLeft(scope, options));
      if (scope.isOverdue() || !scope.isRunning) {
        throw new ApiError("unavailable", "no session could be opened in time");
      }
      await scope.within(Infinity, allEnded([this.#opening]));
    }
  }

  /** Opens a session. Whatever goes wrong, nothing has been written. */
  async #open(write: ClientRequest, options: AttemptOptions): Promise<Identity> {
    const request = { ...this.#opener(write), method: "POST", need: "ready" } as const;
    const replying = this.#send({ ...request, isRepeatable: true }, options);
    this.#opening = replying;
    try {
      const opened = decodeSession(await replying);
      this.#identity = { ...opened, window: new SequenceWindow(firstSequence()) };
      return this.#identity;
    } catch (error) {
      throw error instanceof ApiError ? error.withOutcome("not-applied", error) : error;
    } finally {
      this.#opening = undefined;
    }
  }
}

/** Whether a write certainly had no effect, because the group did not know its session. */
function isUnknownSession(error: unknown): boolean {
  // If there is a cause, there was an earlier attempt with an unknown outcome.
  return error instanceof ApiError && error.code === "session_expired" && error.cause === undefined;
}
