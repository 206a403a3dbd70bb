import { RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import { AccessError, type StoreMember } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { type CallKind, Deadline, refusalDefect } from "../../checkers/settlement.ts";
import type { SkewedClock } from "../../ports/skewed-clock.ts";
import type { Life } from "../../ports/timeline.ts";
import { type Called, textOf, verdicts } from "../checkers/call.ts";
import type { ClientContext } from "./context.ts";

/** One call to a process. */
export interface Call<T> extends CallKind {
  /** Describes it in the trace. */
  readonly what: unknown;
  readonly options: CallOptions;
  readonly make: () => Promise<T>;
  /** Throws if the call must not end like this. */
  readonly check: (told: T | RaftError, called: Called) => void;
}

/** The way in which calls reach a member, and in which their checks are run. */
export interface CallPath {
  /** What takes the calls in place of the member, if that runs on another thread. */
  readonly remote?: StoreMember | undefined;
  /** Makes a call, and checks it in the moment in which it ends. */
  call<T>(call: Call<T>): Promise<T>;
  /** Calls `check` after the checks of calls whose promises have already settled, unless those are lost. */
  afterAnswers(check: () => void): void;
}

/** How a call to a store can fail, besides the ways of a write to a replica. */
const codes = new Set([...verdicts, "unsupported_version", "session_expired"]);

/** Returns the violation if a store is not documented to fail with what a call was `told`. */
export function storeRefusalDefect(told: unknown): Violation | undefined {
  if (!(told instanceof RaftError) || told instanceof AccessError) return undefined;
  return codes.has(told.code) ? undefined : refusalDefect("write", told);
}

/** The way to one process. Calls wait while that is paused, and must otherwise end in time. */
export class Connection implements CallPath {
  readonly life: Life;
  readonly clock: SkewedClock;
  readonly #context: ClientContext;
  readonly #pending = new Set<(error: RaftError) => void>();
  #isCut = false;

  constructor(context: ClientContext, life: Life, clock: SkewedClock) {
    this.#context = context;
    this.life = life;
    this.clock = clock;
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  /** Ends all calls, with unknown outcomes, and takes no more. */
  cut(): void {
    this.#isCut = true;
    for (const reject of this.#pending) {
      reject(new RaftError("closed", "the connection is lost", { outcome: "unknown" }));
    }
    this.#pending.clear();
  }

  afterAnswers(check: () => void): void {
    Promise.resolve()
      .then(() => (this.life.isAlive && !this.#isCut ? check() : undefined))
      .catch((error: unknown) => this.#context.world.broken(error));
  }

  call<T>(call: Call<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#pending.add(reject);
      if (this.#isCut) {
        this.cut();
        return;
      }
      const { world, reference } = this.#context;
      world.timeline.reach(this.life, "call", () => {
        const called = { place: reference.steps.length, ...reference.now() };
        const timeoutMs = call.options.timeoutMs ?? world.plan.callTimeoutMs;
        const deadline = new Deadline(this.clock, timeoutMs, call);
        const end = (told: T | RaftError): void => {
          if (!this.life.isAlive || !this.#pending.delete(reject)) return;
          this.#check(call, told, called, deadline);
          if (told instanceof RaftError) reject(told);
          else resolve(told);
        };
        const fail = (error: unknown): void => {
          if (error instanceof RaftError) end(error);
          else {
            throw new Violation(
              "contract",
              `${textOf(call.what)} is rejected with ${String(error)}`,
            );
          }
        };
        call
          .make()
          .then(end, fail)
          .catch((error: unknown) => world.broken(error));
      });
    });
  }

  #check<T>(call: Call<T>, told: T | RaftError, called: Called, deadline: Deadline): void {
    const { world, reference } = this.#context;
    world.trace.mix(2 * called.place + Number(told instanceof RaftError));
    world.trace.line(() => {
      const what = `${textOf(call.what)} of @${called.worldMs}ms`;
      const answer = told instanceof RaftError ? `${told.message} (${told.outcome})` : textOf(told);
      return `@${reference.now().worldMs}ms n${this.life.node} answers ${what}: ${answer}`;
    });
    if (told instanceof AccessError) world.coverage.countKnown(`access-${told.flaw}`);
    else if (told instanceof RaftError) world.coverage.countKnown(`store-${told.code}`);
    const defect = (this.life.isPaused ? undefined : deadline.defect) ?? storeRefusalDefect(told);
    if (defect !== undefined) throw defect;
    call.check(told, called);
  }
}
