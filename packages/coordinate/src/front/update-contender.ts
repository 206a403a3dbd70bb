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

/**
 * An update asks for a turn of twice the time that its function and one call to the group have taken, plus this
 * margin for delays, in milliseconds. The value is empirical. `test/update-turns.test.ts` fails with four times
 * this value.
 */
const turnMarginMs = 250;
/**
 * An update whose function takes longer than this many milliseconds asks for no turn, since all other updates
 * would have to wait for that function. The value is empirical.
 */
const functionMsMax = 1000;
/** The longest backoff of an update that has no place in a queue, in milliseconds. The value is empirical. */
const backoffMsMax = 1000;

/**
 * Decides when one call of `store.update` tries to write, so that no process starves on a contended key. An
 * update reads the key, calls the user's function for a new value, and writes that by compare-and-set. The
 * write *loses* if the key's revision has changed since the read. With retries alone, the process nearest to
 * the leader would win nearly every time.
 *
 * So the members keep a ticket queue for each contended key (`TurnQueues`). The first update in the queue has
 * the *turn*, for a time that it has asked for, and the others put off their writes. A turn only makes it
 * likely that a write wins. Each write still compares the revision, so no update is lost if the queue is wrong
 * or ignored.
 *
 * 1. The update reads the key and calls its function. The answer to the read says whether the key has a queue.
 * 2. Without a queue, the update writes. If it loses, it tries again at once, and this write carries a request
 *    for a turn, which takes effect if it loses again.
 * 3. With a queue, the update writes only the request. This stops a process that would otherwise keep winning.
 * 4. The update reads again, and its member delays the answer until the turn has come. The update calls its
 *    function again if the key has changed, and writes, which ends the turn.
 *
 * An update withdraws its request if it fails, or its store closes. Each turn costs one more log entry, but
 * that is written during the turns of others, so the key is hardly ever idle. If the member keeps no queue, the
 * update falls back on a randomized linear backoff after every second conflict.
 */
export class Contender {
  /** How long the update's function took at its last call, in milliseconds. The caller sets this. */
  functionMs = 0;
  readonly #connection: Connection;
  readonly #key: ByteString;
  readonly #scope: CallScope;
  /** Identifies the update in the queue. Undefined until the update has met contention. */
  #id: number | undefined;
  /** What the latest read has said of the update's place. Undefined if the key had no queue. */
  #state: TurnState | undefined;
  /**
   * When the update's turn ends, by this process's clock. `Infinity` unless the latest read found it in its
   * turn.
   */
  #turnEndsAt = Infinity;
  #unlisten: (() => void) | undefined;
  #hasJustJoined = false;
  #isClosing = false;
  #lossCount = 0;
  /** The latency of the first read, or of the last write that lost, in milliseconds. */
  #callMs = 0;

  constructor(connection: Connection, key: ByteString, scope: CallScope) {
    this.#connection = connection;
    this.#key = key;
    this.#scope = scope;
  }

  /** Whether other updates are queued, so that this one must `join` the queue before it writes. */
  get mustJoin(): boolean {
    // If a request has just failed to give the update a place, another one would fail too.
    return this.#state === "outside" && !this.#hasJustJoined && this.#turnMs > 0;
  }

  /**
   * The request that the next write carries, so that the update has a place in the queue if the write loses. An
   * update that writes before its turn gives up its place instead.
   */
  get request(): TurnRequest | undefined {
    const id = this.#id;
    if (id === undefined) return undefined;
    return { key: this.#key, id, turnMs: this.#state === "waiting" ? 0 : this.#turnMs };
  }

  /**
   * Reads the key. If the update has a place in the queue, this waits for its turn, but only until the time
   * left before its deadline is that of one turn. The update then writes out of turn.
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
      if (turn !== "waiting" || scope.leftMs <= Math.max(turnMarginMs, this.#turnMs)) {
        return entries[0];
      }
    }
  }

  /** Joins the queue, waits as `read` does, and resolves with the key as it is then. */
  async join(): Promise<KeyValue | undefined> {
    const { raw } = this.#connection;
    this.#id ??= this.#newId();
    this.#hasJustJoined = true;
    const request = bareTurnRequest({ key: this.#key, id: this.#id, turnMs: this.#turnMs });
    // A failure of this write says nothing about the update's outcome. An error that lasts also fails the read.
    await raw.write(request, this.#scope.next).catch(ignoreError);
    return this.read();
  }

  /**
   * Call this when a write has lost. `found` is the key as that write has read it, and `writeMs` is the write's
   * latency. Waits as long as necessary, and resolves with the key from which to compute the next attempt.
   */
  async afterLoss(found: KeyValue | undefined, writeMs: number): Promise<KeyValue | undefined> {
    const { random, clock } = this.#connection.platform;
    this.#id ??= this.#newId();
    this.#hasJustJoined = false;
    this.#callMs = writeMs;
    this.#lossCount += 1;
    // The loser already has the new value, while the winner must read before its next update. So an immediate
    // retry ends most conflicts, even those with a writer that does not use the queue.
    const mayRetry = this.#state !== "outside" && clock.now() < this.#turnEndsAt;
    if (mayRetry && this.#lossCount % 2 === 1) return found;
    const current = await this.read();
    if (this.#state !== undefined) return current;
    // The member is too old to keep a queue, or the update has no place there.
    const boundMs = Math.min(Math.max(1, writeMs) * this.#lossCount, backoffMsMax);
    const pauseMs = (boundMs * random.uint32()) / 2 ** 32;
    await this.#connection.pause(this.#scope, "a turn to update the key", pauseMs);
    return this.read();
  }

  /** Gives up the place of an update that has failed. If this write fails too, the update's turn expires unused. */
  async leave(): Promise<void> {
    if (this.#id === undefined) return;
    const request = bareTurnRequest({ key: this.#key, id: this.#id, turnMs: 0 });
    // A store that closes waits for this write, so its timeout is about the turn that it saves the others.
    await this.#connection.raw
      .write(request, { timeoutMs: turnMarginMs + Math.ceil(2 * this.#callMs) })
      .catch(ignoreError);
  }

  /** Call this when the update has ended. */
  end(): void {
    this.#unlisten?.();
  }

  /**
   * Draws the update's id, and arranges to leave the queue when the store closes. Throws `closed` if the store
   * is closing already.
   */
  #newId(): number {
    this.#unlisten = this.#connection.onClose(() => {
      this.#isClosing = true;
      return this.leave();
    });
    return this.#connection.platform.random.uint32();
  }

  /** How long a turn the update asks for, in milliseconds, or 0 if it asks for none. */
  get #turnMs(): number {
    if (this.functionMs > functionMsMax) return 0;
    return Math.min(Math.ceil(turnMarginMs + 2 * (this.functionMs + this.#callMs)), turnMsMax);
  }
}
