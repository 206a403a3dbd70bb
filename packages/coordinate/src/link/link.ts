import {
  asError,
  assert,
  expected,
  hasCode,
  ignoreError,
  inSection,
  RaftError,
} from "@quorate/core";
import { type AbortSignalLike, type Clock, isPromiseLike } from "@quorate/runtime";
import { CallTable } from "./call-table.ts";
import { type Batch, isLargerThan, Packer, Unpacker } from "./packing.ts";
import { type SentSignal, SentSignals, ServedSignals } from "./signals.ts";
import { silentSeconds, Watchdog } from "./watchdog.ts";
import { ThreadWindow } from "./window.ts";

/**
 * Carries the batches of one side of a link, in order and without loss, to `Link.receive` on the other
 * side. Only a channel between threads can have the optional methods, which questions need.
 */
export interface Channel {
  send(batch: Batch): void;
  /** Sends the reply to a question, which overtakes all batches. */
  reply?(batch: Batch): void;
  /** Blocks until the next reply has arrived. Returns undefined after `timeoutMs` milliseconds. */
  awaitReply?(timeoutMs: number): Batch | undefined;
}

/** A protocol is an interface whose methods take and return plain data or errors. */
type Protocol<Api> = Record<keyof Api, (...args: never[]) => unknown>;

/** What a handler knows of its call, besides the arguments. */
export interface ServedCall {
  /** Follows the caller's signal. */
  readonly signal: AbortSignalLike | undefined;
  /** For how many milliseconds the call has waited, in a batch or for this side. It is never too high. */
  readonly ageMs: number;
}

/** The functions that serve the protocol `Api`. */
export type Handlers<Api extends Protocol<Api>> = {
  readonly [Name in keyof Api]: (
    args: Parameters<Api[Name]>,
    call: ServedCall,
  ) => ReturnType<Api[Name]> | Promise<ReturnType<Api[Name]>>;
};

/** The ways to reach the other side of a link, which serves the protocol `Api`. */
export interface Remote<Api extends Protocol<Api>> {
  /**
   * Calls a method. If `signal` aborts, so does the handler's, and the handler decides the outcome. Rejects
   * with `stopped` if the link ends, and with `deadline_exceeded` if it is watched and the other side falls
   * silent.
   */
  call<Name extends keyof Api & string>(
    name: Name,
    args: Parameters<Api[Name]>,
    signal?: AbortSignalLike,
  ): Promise<ReturnType<Api[Name]>>;
  /** Calls a method that may take any time. Such a call keeps no process alive, and ignores silence. */
  readonly waitFor: Remote<Api>["call"];
  /** Calls a method as `tell` does, unless the other side has left too many calls unanswered. */
  notify<Name extends keyof Api & string>(name: Name, args: Parameters<Api[Name]>): void;
  /** Calls a method without expecting an answer. Does nothing once the link has ended. */
  tell<Name extends keyof Api & string>(name: Name, args: Parameters<Api[Name]>): void;
  /**
   * Asks a question: calls a method whose handler is synchronous, and blocks this thread until it has
   * answered. Throws what the handler throws, and `deadline_exceeded` if that takes too long.
   */
  ask<Name extends keyof Api & string>(
    name: Name,
    args: Parameters<Api[Name]>,
  ): ReturnType<Api[Name]>;
}

/** The first item of each message. The comments name the items that follow. */
const kinds = {
  /** The call's id, the method, its arguments, the id of its signal or 0, and the caller's time. */
  call: 0,
  /** The same, for a call that may take any time. */
  wait: 1,
  /** The call's id, and the result or the error. */
  result: 2,
  failure: 3,
  /** The method, and its arguments. */
  note: 4,
  /** The question's id, the method, and its arguments. */
  question: 5,
  /** The id of the signal. */
  abort: 6,
  /** How many bytes the side that pings had sent before. */
  ping: 7,
  pong: 8,
} as const;

/** A batch of this size is sent at once, so that the other side can begin with it. */
const batchSizeMax = 8192;

/** A message up to this size never waits, so no renewal of a lease does. The limit on calls bounds these. */
const smallBytesMax = 1024;

/** A question that every link answers. The reply shows that all before it was read. */
const catchUp = "catchUp";

/** How many calls may be under way. */
const callCountMax = 1 << 20;

/** How many notices may wait for a side that is blocked. Further ones are dropped. */
const unreadCountMax = 10_000;

/** How long a question blocks its thread at most, in milliseconds. */
export const replyMsMax = 3000;

type Handler = (args: never, call: ServedCall) => unknown;

const plainCall: ServedCall = { signal: undefined, ageMs: 0 };

interface PendingCall {
  readonly id: number;
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
  readonly signal: SentSignal | undefined;
  readonly isWatched: boolean;
}

/**
 * One side of the connection between an application and its member of the store. Each side calls methods of the
 * other, and all messages of one iteration of the event loop travel as one batch. Messages are handled in the
 * order in which they were made, except that a large answer waits while the `ThreadWindow` is full.
 *
 * The member never blocks. While its window is full, large answers wait unpacked, and so still share their
 * values with the state, and reads of ranges build no more pages. The application blocks in a large call
 * instead, which keeps its writes in order.
 */
export class Link {
  readonly #channel: Channel;
  readonly #clock: Clock;
  readonly #watchdog: Watchdog;
  readonly #handlers = new Map<string, Handler>([[catchUp, () => {}]]);
  readonly #window = new ThreadWindow();
  readonly #pending = new CallTable<PendingCall>();
  readonly #sentSignals = new SentSignals((id) => this.#post([kinds.abort, id]));
  readonly #servedSignals = new ServedSignals();
  readonly #beforeSend: (() => void)[] = [];
  #warn: ((error: RaftError) => void) | undefined;
  #packer: Packer | undefined;
  #questionCount = 0;
  #servingCount = 0;
  #receivedCount = 0;
  #sentCount = 0;
  #receivedAt = 0;
  /** The clocks of both sides have different origins. The fastest call so far shows how different. */
  #delayMsMin = Infinity;
  /** Whether a question has timed out, and nothing has arrived since. Others then do not block again. */
  #isUnresponsive = false;
  /** The error for new calls, once this side makes none any more. */
  #refusal: RaftError | undefined;
  #isAnswering = false;
  #isSending = false;
  #isPacking = false;
  /** Whether large answers are dropped, because the other side will read no more. */
  #isAbandoned = false;
  #hasEnded = false;

  constructor(channel: Channel, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
    this.#watchdog = new Watchdog(clock, {
      ping: () => this.#ping(),
      onSilence: () => this.#onSilence(),
    });
  }

  /** Whether all calls of the other side are answered, except for those that may take any time. */
  get isIdle(): boolean {
    return this.#servingCount === 0;
  }

  /** How many calls of the other side are not answered yet, except for those that may take any time. */
  get servingCount(): number {
    return this.#servingCount;
  }

  /** Whether the next batch answers a call, other than one that may take any time. */
  get isAnswering(): boolean {
    return this.#isAnswering;
  }

  /** How many batches have arrived. */
  get receivedCount(): number {
    return this.#receivedCount;
  }

  /** How many batches have left. */
  get sentCount(): number {
    return this.#sentCount;
  }

  /** Serves the protocol `Api`, beside those that this side already serves. */
  serve<Api extends Protocol<Api>>(handlers: Handlers<Api>): void {
    for (const [name, handler] of Object.entries<Handler>(handlers)) {
      assert(!this.#handlers.has(name), "the protocols of a link have no method in common");
      this.#handlers.set(name, handler);
    }
  }

  /** Returns the other side, as far as it serves the protocol `Api`. */
  remote<Api extends Protocol<Api>>(): Remote<Api> {
    return {
      call: (name, args, signal) => this.#call(kinds.call, name, args, signal),
      waitFor: (name, args, signal) => this.#call(kinds.wait, name, args, signal),
      tell: (name, args) => this.#post([kinds.note, name, args]),
      notify: (name, args) => {
        if (this.#pending.size < unreadCountMax) {
          this.#call(kinds.wait, name, args).catch(ignoreError);
        }
      },
      ask: (name, args) => this.#ask(name, args),
    };
  }

  /** Calls `hook` before each batch is sent, so that it can still add to that batch. */
  beforeSend(hook: () => void): void {
    this.#beforeSend.push(hook);
  }

  /** Calls `then` once the answers that wait have left, and the flow-control window is no longer full. */
  whenWindowOpen(then: () => void): void {
    this.#window.whenOpen(then);
  }

  /** Gives up the calls under way whenever the other side falls silent, and then calls `warn`. */
  watch(warn: (error: RaftError) => void): void {
    this.#warn = warn;
  }

  /** Handles a batch from the other side. */
  receive(batch: Batch): void {
    this.#receivedCount += 1;
    this.#receivedAt = this.#clock.now();
    this.#isUnresponsive = false;
    this.#watchdog.onHeard();
    for (const items = new Unpacker(batch); items.hasNext && !this.#hasEnded;) this.#handle(items);
  }

  /** Sends the current batch now, without waiting for the end of this iteration of the event loop. */
  flush(): void {
    if (this.#packer === undefined || this.#isSending || this.#isPacking) return;
    this.#isSending = true;
    for (const hook of this.#beforeSend) hook();
    this.#isSending = false;
    this.#isAnswering = false;
    const packer = this.#packer;
    this.#packer = undefined;
    this.#send(packer);
  }

  /** Makes new calls and questions fail with `error`. Those under way are still answered. */
  refuse(error: RaftError): void {
    this.#refusal ??= error;
  }

  /** Expects no more answers: refuses new calls with `error`, and rejects those under way as `stopped`. */
  abandon(error: RaftError): void {
    this.refuse(error);
    this.#isAbandoned = true;
    this.#window.onRead(Infinity);
    for (const { id, isWatched } of this.#pending.all()) {
      // A call that waits for any time changes nothing.
      this.#take(id)?.reject(isWatched ? new RaftError("stopped", error.reason) : error);
    }
  }

  /** Abandons all calls, and neither sends nor handles another message. */
  end(error: RaftError): void {
    this.#hasEnded = true;
    this.#packer = undefined;
    this.abandon(error);
    this.#watchdog.stop();
  }

  #call<Result>(
    kind: number,
    name: string,
    args: unknown,
    given?: AbortSignalLike,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#refusal !== undefined) throw this.#refusal;
      if (this.#pending.size >= callCountMax) {
        throw new RaftError("busy", `${callCountMax} calls are under way: wait for some of them`);
      }
      const madeAt = this.#clock.now();
      if (this.#window.isFull && isLargerThan(smallBytesMax, args)) this.#blockUntilRead();
      const signal = given && this.#sentSignals.use(given);
      const id = this.#pending.nextId();
      const isWatched = kind === kinds.call;
      this.#pending.add({ id, resolve, reject, signal, isWatched });
      if (isWatched) this.#watchdog.onCall();
      try {
        this.#post([kind, id, name, args, signal?.id ?? 0, madeAt]);
      } catch (error) {
        this.#take(id)?.reject(asError(error));
      }
    });
  }

  /**
   * Blocks until the other side has read what was sent, if this side can block. A queue would save no
   * memory, since it would need copies of the arguments. Throws `busy`.
   */
  #blockUntilRead(): void {
    if (this.#channel.awaitReply === undefined) return;
    try {
      const { sentBytes } = this.#window;
      this.#ask(catchUp, []);
      this.#window.onRead(sentBytes);
    } catch (error) {
      const { reason } = expected(error);
      if (this.#window.isOverrun) throw new RaftError("busy", reason);
    }
  }

  #ask<Result>(name: string, args: unknown): Result {
    if (this.#refusal !== undefined) throw this.#refusal;
    // A reply to an earlier question shows that the other side responds again.
    if (this.#channel.awaitReply?.(0) !== undefined) this.#isUnresponsive = false;
    if (!this.#isUnresponsive) {
      const id = ++this.#questionCount;
      this.#post([kinds.question, id, name, args]);
      this.flush();
      for (let reply; (reply = this.#channel.awaitReply?.(replyMsMax)) !== undefined;) {
        const items = new Unpacker(reply);
        const kind = items.next();
        if (items.next() !== id) continue;
        if (kind === kinds.failure) throw items.next<Error>();
        return items.next();
      }
    }
    this.#isUnresponsive = true;
    throw silence(replyMsMax / 1000);
  }

  #post(message: readonly unknown[]): void {
    if (this.#hasEnded) return;
    if (this.#isPacking) {
      // A getter of an argument is using the store, while the batch ends in half a message.
      const alone = new Packer();
      alone.add(message);
      return this.#send(alone);
    }
    if (this.#packer === undefined) this.#clock.defer(() => this.flush());
    const packer = (this.#packer ??= new Packer());
    this.#isPacking = true;
    try {
      packer.add(message);
    } finally {
      this.#isPacking = false;
    }
    if (packer.size >= batchSizeMax) this.flush();
  }

  #send(packer: Packer): void {
    const isPingDue = this.#window.onSent(packer.byteCount);
    this.#sentCount += 1;
    this.#channel.send(packer.finish());
    if (isPingDue) this.#ping();
  }

  #ping(): void {
    this.#post([kinds.ping, this.#window.sentBytes]);
  }

  #handle(items: Unpacker): void {
    const kind = items.next<number>();
    if (kind === kinds.result) {
      const call = this.#take(items.next());
      const result = items.next<never>();
      call?.resolve(result);
    } else if (kind === kinds.call || kind === kinds.wait) this.#serveCall(kind, items);
    else if (kind === kinds.failure) this.#onFailure(this.#take(items.next()), items.next());
    else if (kind === kinds.note) this.#serveNote(items.next(), items.next<never>());
    else if (kind === kinds.question) this.#serveQuestion(items);
    else if (kind === kinds.abort) this.#servedSignals.abort(items.next());
    else if (kind === kinds.ping) this.#post([kinds.pong, items.next()]);
    else if (kind === kinds.pong) this.#window.onRead(items.next());
  }

  #serveCall(kind: number, items: Unpacker): void {
    const id = items.next<number>();
    const name = items.next<string>();
    const args = items.next<never>();
    const signalId = items.next<number>();
    const delayMs = this.#receivedAt - items.next<number>();
    this.#delayMsMin = Math.min(this.#delayMsMin, delayMs);
    const signal = signalId === 0 ? undefined : this.#servedSignals.use(signalId);
    if (kind === kinds.call) this.#servingCount += 1;
    const answer = (outcome: number, value: unknown): void => {
      if (kind === kinds.call) {
        this.#servingCount -= 1;
        this.#isAnswering = true;
      }
      if (signalId !== 0) this.#servedSignals.release(signalId);
      this.#answer(outcome, id, value);
    };
    const succeed = (result: unknown): void => answer(kinds.result, result);
    const fail = (error: unknown): void => answer(kinds.failure, asError(error));
    try {
      const result = this.#handlerOf(name)(args, { signal, ageMs: delayMs - this.#delayMsMin });
      if (isPromiseLike(result)) result.then(succeed, fail);
      else succeed(result);
    } catch (error) {
      fail(error);
    }
  }

  /** An answer waits unpacked, so that it still shares its large values with the member's state. */
  #answer(outcome: number, id: number, value: unknown): void {
    try {
      const isWindowOpen = !this.#window.isFull && !this.#isAbandoned;
      if (isWindowOpen || !isLargerThan(smallBytesMax, value)) this.#post([outcome, id, value]);
      else if (!this.#isAbandoned) this.whenWindowOpen(() => this.#answer(outcome, id, value));
    } catch (error) {
      this.#post([kinds.failure, id, asError(error)]);
    }
  }

  /** If the handler throws, the error surfaces separately, so that the rest of the batch is handled. */
  #serveNote(name: string, args: never): void {
    try {
      this.#handlerOf(name)(args, plainCall);
    } catch (error) {
      this.#clock.defer(() => {
        throw error;
      });
    }
  }

  #serveQuestion(items: Unpacker): void {
    const [id, name, args] = [items.next(), items.next<string>(), items.next<never>()];
    const packer = new Packer();
    try {
      packer.add([kinds.result, id, this.#handlerOf(name)(args, plainCall)]);
    } catch (error) {
      packer.add([kinds.failure, id, asError(error)]);
    }
    this.#channel.reply?.(packer.finish());
  }

  #handlerOf(name: string): Handler {
    const handler = this.#handlers.get(name);
    if (handler !== undefined) return handler;
    throw new RaftError("unknown_message", `the other side of the link does not serve ${name}`);
  }

  #onFailure(call: PendingCall | undefined, error: Error): void {
    const signal = call?.signal?.signal;
    if (signal?.aborted === true && hasCode(error, "aborted")) {
      Object.defineProperty(error, "cause", {
        value: signal.reason,
        writable: true,
        configurable: true,
      });
    }
    call?.reject(error);
  }

  #take(id: number): PendingCall | undefined {
    const call = this.#pending.take(id);
    if (call === undefined) return undefined;
    if (call.signal !== undefined) this.#sentSignals.release(call.signal);
    if (call.isWatched) this.#watchdog.onSettled();
    return call;
  }

  #onSilence(): void {
    if (this.#warn === undefined) return;
    const error = silence(silentSeconds);
    for (const { id, isWatched } of this.#pending.all()) {
      if (isWatched) this.#take(id)?.reject(error);
    }
    this.#warn(error);
  }
}

function silence(seconds: number): RaftError {
  return inSection(
    "the-stores-thread-does-not-start-or-does-not-respond",
    new RaftError(
      "deadline_exceeded",
      `the thread of the store has not responded for ${seconds} s: check whether the process is ` +
        "short of memory or of CPU time",
    ),
  );
}
