import { hasCode, inSection, isTransient, RaftError } from "@quorate/core";
import { Alerts, retrying, type Scope } from "@quorate/runtime";
import type { ByteString, Increment, RawStore } from "@quorate/store";
import type { HookedRawStore } from "../front/close-hooks.ts";
import type { Connection } from "../front/connection.ts";
import { LocalLimiter } from "./local-limiter.ts";

/** The time between two renewals of a share, and the longest pause after a contended one, in milliseconds. */
const renewalMs = 2000;
const contendedMs = 100;
/** After how many milliseconds without a call a process gives its share back. */
const idleMs = 10_000;
/** After how many milliseconds without a share a process warns. */
const emptyMs = 30_000;
/** How long a store that closes waits for its counts to arrive, in milliseconds. */
const partingMs = 2000;

/** The property of a raw store that holds its `AdapterCounters`. */
export const countersKey: unique symbol = Symbol.for("quorate.counters");

/**
 * What the adapters of rate limiters need beyond a store's public calls. After the first call with a
 * tolerance, `store.raw` has it under `countersKey`. An adapter finds it there even if the store is wrapped,
 * or is from another copy of the library.
 */
export interface AdapterCounters {
  /** Makes a raw increment, after the calls that this process has allowed for the key have been counted. */
  change(increment: Increment): ReturnType<RawStore["increment"]>;
  /** Waits until those calls have been counted. */
  report(key: ByteString): Promise<unknown> | undefined;
  /** Takes back one of those calls, if one has not been sent. */
  takeBack(key: ByteString): boolean;
}

/**
 * Keeps a `LocalLimiter` and its share while a store has calls with a tolerance. A store without such calls
 * sends nothing for them, and remembers nothing.
 */
export class Tolerance implements AdapterCounters {
  readonly #connection: Connection;
  readonly #alerts = new Alerts();
  #limiter: LocalLimiter | undefined;
  /** The scope of the limiter's renewals. */
  #scope: Scope | undefined;
  /** The longest window of the limiter's calls, and whether it has had one since the last renewal. */
  #windowMs = 0;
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

  /** Returns the limiter for a call with a tolerance, and starts one if need be. Throws `closed`. */
  use(windowMs: number): LocalLimiter | undefined {
    this.#isUsed = true;
    if (windowMs > this.#windowMs) {
      this.#windowMs = windowMs;
      this.#scope?.wake();
    }
    if (this.#limiter === undefined && this.#ending === undefined) this.#start();
    return this.#limiter;
  }

  change(increment: Increment): ReturnType<RawStore["increment"]> {
    return this.#connection.increment(increment, {});
  }

  report(key: ByteString): Promise<unknown> | undefined {
    return this.#limiter?.report({ kind: "delete", key });
  }

  takeBack(key: ByteString): boolean {
    return this.#limiter?.takeBack(key) ?? false;
  }

  #start(): void {
    const connection = this.#connection;
    if (this.#life === undefined) this.#attach(connection.raw);
    const { instance, onExit, onIdle } = connection.platform;
    const limiter = new LocalLimiter(connection);
    const scope = connection.scope();
    this.#limiter = connection.deferredWrites = limiter;
    this.#scope = scope;
    this.#life = this.#live(limiter, scope);
    void this.#life
      .finally(instance?.onEnding(this.#end))
      .finally(onIdle?.(() => scope.stop()))
      .finally(onExit?.("work", () => leaveAtExit(limiter)));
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
    this.#windowMs = 0;
    await limiter.share.release(limiter.usedFraction);
  }

  async #renewWhileUsed(limiter: LocalLimiter, scope: Scope): Promise<void> {
    const { clock, random } = this.#connection.platform;
    let usedMs = clock.now();
    let heldMs = usedMs;
    while (scope.isRunning) {
      const windowMs = this.#windowMs;
      const renewal = await limiter.share
        .renew(windowMs, () => limiter.usedFraction)
        .catch((error: unknown) => this.#onFailed(error));
      if (renewal === "lost") return;
      if (renewal !== "failed") limiter.onReachable();
      if (this.#isUsed) usedMs = clock.now();
      this.#isUsed = false;
      // A share that cannot be released whole is kept for a window, since nobody else could use it either.
      const unusedMs = clock.now() - usedMs;
      if (unusedMs >= idleMs + windowMs) return;
      if (unusedMs >= idleMs && renewal !== "failed" && limiter.usedFraction === 0) return;
      if (renewal === "failed" || !limiter.share.isEmpty) heldMs = clock.now();
      else if (clock.now() - heldMs >= emptyMs) this.#warn("busy", allTaken);
      const routine = renewal === "failed" ? retrying : undefined;
      const isDue = renewal === "contended" || windowMs < this.#windowMs;
      await scope.sleep(isDue ? 1 + (random.uint32() % contendedMs) : renewalMs, {
        keepAlive: false,
        routine,
      });
    }
  }

  /** The calls themselves report a group that is out of reach, and a store that is closed. */
  #onFailed(error: unknown): "failed" | "lost" {
    if (hasCode(error, "closed") || hasCode(error, "stopped")) return "lost";
    if (error instanceof RaftError && !isTransient(error)) this.#warn(error.code, error.reason);
    return "failed";
  }

  #warn(code: RaftError["code"], cause: string): void {
    if (!this.#alerts.note(code)) return;
    const reason = `rate limits with a tolerance are exact in this process, and so slower, because ${cause}`;
    this.#connection.platform.warn?.(
      inSection("a-tolerance-has-no-effect", new RaftError(code, reason)),
    );
  }
}

const allTaken =
  "other processes hold the whole tolerance. A process that was killed keeps its share for the length of " +
  "its longest window, so close the store before a process ends";

/** An exiting process cannot learn whether its counts arrive, so it keeps what they take of its share. */
function leaveAtExit(limiter: LocalLimiter): void {
  void limiter.stop();
  void limiter.share.release(limiter.usedFraction);
}
