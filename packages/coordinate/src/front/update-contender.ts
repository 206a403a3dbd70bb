import { ignoreError, RaftError } from "@quorate/core";
import {
  bareTurnRequest,
  type ByteString,
  type KeyValue,
  turnMsMax,
  type TurnRequest,
  type TurnState,
} from "@quorate/store";
import type { CallScope, Connection } from "./connection.ts";

/** What a turn allows for delays, in milliseconds, beyond twice the time that the update has needed. */
const spareMs = 250;
/** A function that takes longer than this many milliseconds gets no turn, since all others would wait. */
const functionMsMax = 1000;
const pauseMsMax = 1000;

/**
 * Decides when an update tries to write, so that the stores which contend for a key take turns. The members
 * keep the queue. A turn only makes it likely that a write wins: each one still compares the key's revision.
 *
 * 1. The update reads the key and calls its function. The answer says whether the key has a queue.
 * 2. Without a queue, it writes. If it loses, it tries again at once, with a request for a turn.
 * 3. With a queue, it writes only the request. This stops a store that would otherwise keep winning.
 * 4. It reads again, and its member delays the answer until the turn has come. It calls its function again
 *    if the key has changed, and writes, which ends the turn.
 *
 * An update withdraws its request if it fails, or its store closes. Each turn costs one more entry, but that
 * is written during the turns of others, so the key is hardly ever idle. If the member keeps no queue, the
 * update pauses for a random time after every second conflict.
 */
export class Contender {
  /** How long the update's function took at its last call, in milliseconds. */
  functionMs = 0;
  readonly #connection: Connection;
  readonly #key: ByteString;
  readonly #scope: CallScope;
  /** Stands for the update in the queue. Undefined until it has met contention. */
  #id: number | undefined;
  #state: TurnState | undefined;
  /** When the turn that the latest read found is over. */
  #turnEndsAt = Infinity;
  #unlisten: (() => void) | undefined;
  #hasJustJoined = false;
  #isClosing = false;
  #lossCount = 0;
  /** How long the group took for the first read, or for the last write that lost, in milliseconds. */
  #callMs = 0;

  constructor(connection: Connection, key: ByteString, scope: CallScope) {
    this.#connection = connection;
    this.#key = key;
    this.#scope = scope;
  }

  /** Whether others are waiting, so that the update must `join` them before it writes. */
  get mustJoin(): boolean {
    // If the request has not given it a place, another one would not either.
    return this.#state === "outside" && !this.#hasJustJoined && this.#turnMs > 0;
  }

  /** What the next write asks for in case it loses. A write out of turn gives up its place instead. */
  get request(): TurnRequest | undefined {
    const id = this.#id;
    if (id === undefined) return undefined;
    return { key: this.#key, id, turnMs: this.#state === "waiting" ? 0 : this.#turnMs };
  }

  /**
   * Reads the key. If the update has a place in the queue, this waits for its turn, or until the time that is
   * left would only just do for one.
   */
  async read(): Promise<KeyValue | undefined> {
    const { raw, platform } = this.#connection;
    const [scope, turnId, startMs] = [this.#scope, this.#id, platform.clock.now()];
    for (;;) {
      const options = turnId === undefined ? scope.next : { turnId, ...scope.next };
      const { entries, turn } = await raw.range({ key: this.#key }, options);
      if (turnId === undefined) this.#callMs = platform.clock.now() - startMs;
      if (this.#isClosing) throw new RaftError("closed", "the store was closed");
      this.#state = turn;
      this.#turnEndsAt = turn === "own" ? platform.clock.now() + this.#turnMs : Infinity;
      if (turn !== "waiting" || scope.leftMs <= Math.max(spareMs, this.#turnMs)) {
        return entries[0];
      }
    }
  }

  /** Takes a place in the queue, and resolves with the key as it is at the update's turn. */
  async join(): Promise<KeyValue | undefined> {
    const { raw } = this.#connection;
    this.#id ??= this.#newId();
    this.#hasJustJoined = true;
    const request = bareTurnRequest({ key: this.#key, id: this.#id, turnMs: this.#turnMs });
    // This write says nothing about the update's outcome. A lasting error also fails the next call.
    await raw.write(request, this.#scope.next).catch(ignoreError);
    return this.read();
  }

  /** Resolves with the key for the next attempt, after a write of `writeMs` has lost and `found` it so. */
  async afterLoss(found: KeyValue | undefined, writeMs: number): Promise<KeyValue | undefined> {
    const { random, clock } = this.#connection.platform;
    this.#id ??= this.#newId();
    this.#hasJustJoined = false;
    this.#callMs = writeMs;
    this.#lossCount += 1;
    // The loser has the new value, while the winner must read first. So one more write ends most
    // conflicts, also those with a writer that takes no turns.
    const mayRetry = this.#state !== "outside" && clock.now() < this.#turnEndsAt;
    if (mayRetry && this.#lossCount % 2 === 1) return found;
    const current = await this.read();
    if (this.#state !== undefined) return current;
    // The member is too old to keep a queue, or the update has no place there.
    const boundMs = Math.min(Math.max(1, writeMs) * this.#lossCount, pauseMsMax);
    const pauseMs = (boundMs * random.uint32()) / 2 ** 32;
    await this.#connection.pause(this.#scope, "a turn to update the key", pauseMs);
    return this.read();
  }

  /** Gives up the place of an update that has failed. If this write fails too, the turn runs out. */
  async leave(): Promise<void> {
    if (this.#id === undefined) return;
    const request = bareTurnRequest({ key: this.#key, id: this.#id, turnMs: 0 });
    // A store that closes waits for this write, which is worth no more time than it saves the others.
    await this.#connection.raw
      .write(request, { timeoutMs: spareMs + Math.ceil(2 * this.#callMs) })
      .catch(ignoreError);
  }

  /** Call this when the update has ended. */
  end(): void {
    this.#unlisten?.();
  }

  /** Throws `closed` if the store is closing. */
  #newId(): number {
    this.#unlisten = this.#connection.onClose(() => {
      this.#isClosing = true;
      return this.leave();
    });
    return this.#connection.platform.random.uint32();
  }

  get #turnMs(): number {
    if (this.functionMs > functionMsMax) return 0;
    return Math.min(Math.ceil(spareMs + 2 * (this.functionMs + this.#callMs)), turnMsMax);
  }
}
