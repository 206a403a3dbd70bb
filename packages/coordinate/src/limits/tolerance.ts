import { hasCode, inSection, isTransient, RaftError } from "@quorate/core";
import { Alerts, type CallOptions, retrying, type Scope } from "@quorate/runtime";
import type { ByteString, Increment, RawStore } from "@quorate/store";
import type { HookedRawStore } from "../front/close-hooks.ts";
import type { Connection } from "../front/connection.ts";
import { LocalLimiter } from "./local-limiter.ts";
import type { LimitCall, RateLimit } from "./rate-limit.ts";
import { Waits } from "./waits.ts";

/** The time between two renewals of a share, and the longest pause after a contended one, in milliseconds. */
const renewalMs = 2000;
const contendedMs = 100;
/** After how many milliseconds without a call a process gives its share back. */
const idleMs = 10_000;
/** How long a store that closes waits for its counts to arrive, in milliseconds. */
const partingMs = 2000;

/** The property of a raw store that holds its `AdapterCounters`. */
export const countersKey: unique symbol = Symbol.for("quorate.counters");

/**
 * What the adapters of rate limiters need beyond a store's public calls. After the first call with a tolerance,
 * `store.raw` has it under `countersKey`. An adapter finds it there even if the store is wrapped, or is from
 * another loaded instance of the library.
 */
export interface AdapterCounters {
  /** How many calls with a tolerance the store has had, and how many have not waited. 0.5.0 lacks this. */
  readonly figures?: { readonly callCount: number; readonly atOnceCount: number };
  /** Makes a raw increment, after the calls that this process has allowed for the key have been counted. */
  change(increment: Increment, options?: CallOptions): ReturnType<RawStore["increment"]>;
  /** Waits until those calls have been counted. */
  report(key: ByteString): Promise<unknown> | undefined;
  /** Takes back one of those calls, if one has not been sent. */
  takeBack(key: ByteString): boolean;
}

/**
 * Keeps a `LocalLimiter` and its share while a store has calls with a tolerance. A store without such calls
 * sends nothing for them, and remembers nothing.
 *
 * A process sends its counts and returns its share when its store closes, when it shuts down gracefully, and
 * when a client runs out of work. At `process.exit()`, only an instance with the store's thread can: see
 * `Tickets`. Any other then counts as killed, and its share stays taken until its record expires.
 */
export class Tolerance implements AdapterCounters {
  readonly #connection: Connection;
  readonly #alerts = new Alerts();
  readonly #waits = new Waits((reason) => this.#warn("busy", reason));
  #limiter: LocalLimiter | undefined;
  /** The scope of the limiter's renewals. */
  #scope: Scope | undefined;
  /** Whether the limiter has had a call since the last renewal. */
  #isUsed = false;
  /** Resolves once the last limiter has sent its counts and released its share. */
  #life: Promise<void> | undefined;
  #ending: Promise<unknown> | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  get limiter(): LocalLimiter | undefined {
    return this.#limiter;
  }

  get figures(): NonNullable<AdapterCounters["figures"]> {
    const { callCount, atOnceCount } = this.#waits;
    return { callCount, atOnceCount };
  }

  /** Answers a call with a tolerance if this process can do that at once. Throws `closed`. */
  decide(call: LimitCall): RateLimit | undefined {
    const waits = this.#waits;
    if (waits.callCount === 0) this.#attach(this.#connection.raw);
    waits.callCount += 1;
    if (call.excess === 0) {
      const { limit, cost } = call;
      const nowMs = this.#connection.platform.clock.now();
      waits.note({ kind: "share", limit, cost, division: undefined }, nowMs);
      return undefined;
    }
    this.#isUsed = true;
    if (this.#limiter === undefined && this.#ending === undefined) this.#start();
    const answer = this.#limiter?.decide(call);
    if (answer !== undefined) waits.atOnceCount += 1;
    return answer;
  }

  change(increment: Increment, options: CallOptions = {}): ReturnType<RawStore["increment"]> {
    return this.#connection.increment(increment, options);
  }

  report(key: ByteString): Promise<unknown> | undefined {
    return this.#limiter?.report({ kind: "delete", key });
  }

  takeBack(key: ByteString): boolean {
    return this.#limiter?.takeBack(key) ?? false;
  }

  #start(): void {
    const connection = this.#connection;
    const { instance, onExit, onIdle } = connection.platform;
    const scope = connection.scope();
    const limiter = new LocalLimiter(connection, this.#waits, () => scope.wake());
    this.#limiter = connection.deferredWrites = limiter;
    this.#scope = scope;
    this.#life = this.#live(limiter, scope);
    void this.#life
      .finally(instance?.onEnding(this.#end))
      .finally(onIdle?.(() => scope.stop()))
      .finally(onExit?.("work", () => limiter.leaveAtExit()));
  }

  #attach(raw: RawStore & Partial<HookedRawStore>): void {
    this.#connection.onClose(this.#end);
    raw.closeHooks?.prepend(this.#end);
    Reflect.defineProperty(raw, countersKey, { value: this });
  }

  /** Makes all further calls exact, and waits a while for the limiter to end. */
  readonly #end = async (): Promise<void> => {
    this.#scope?.stop();
    this.#ending ??= this.#connection
      .scope()
      .within(partingMs, Promise.all([this.#limiter?.stop(), this.#life]));
    await this.#ending;
  };

  async #live(limiter: LocalLimiter, scope: Scope): Promise<void> {
    await this.#renewWhileUsed(limiter, scope);
    await limiter.stop();
    this.#limiter = this.#connection.deferredWrites = undefined;
    await limiter.release();
  }

  async #renewWhileUsed(limiter: LocalLimiter, scope: Scope): Promise<void> {
    const { clock, random } = this.#connection.platform;
    let usedMs = clock.now();
    while (scope.isRunning) {
      const renewal = await limiter.shares
        .renew(() => limiter.usedParts)
        .catch((error: unknown) => this.#onFailed(error));
      if (renewal === "lost") return;
      if (renewal !== "failed") limiter.onReachable();
      if (this.#isUsed) usedMs = clock.now();
      this.#isUsed = false;
      // A share that cannot be released whole is kept for a window, since nobody else could use it either.
      const unusedMs = clock.now() - usedMs;
      if (unusedMs >= idleMs + limiter.shares.windowMs) return;
      if (unusedMs >= idleMs && renewal !== "failed" && limiter.usedParts.size === 0) return;
      const routine = renewal === "failed" ? retrying : undefined;
      const isDue = renewal === "contended" || limiter.shares.isRenewalDue;
      await scope.sleep(isDue ? 1 + (random.uint32() % contendedMs) : renewalMs, {
        keepAlive: false,
        routine,
      });
    }
  }

  /** The calls themselves report a group that is out of reach, and a store that is closed. */
  #onFailed(error: unknown): "failed" | "lost" {
    if (hasCode(error, "closed") || hasCode(error, "stopped")) return "lost";
    if (error instanceof RaftError && !isTransient(error)) {
      const effect = "rate limits with a tolerance are exact in this process, and so slower";
      this.#warn(error.code, `${effect}, because ${error.reason}`);
    }
    return "failed";
  }

  #warn(code: RaftError["code"], reason: string): void {
    if (!this.#alerts.note(code)) return;
    this.#connection.platform.warn?.(
      inSection("a-tolerance-has-no-effect", new RaftError(code, reason)),
    );
  }
}
