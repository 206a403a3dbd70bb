import type { NodeId } from "@quorate/core";
import type { Draw } from "../../engine/draw.ts";
import { type App, callOf } from "../apps/app.ts";
import type { AppCall, CallRecord } from "../apps/call.ts";
import type { WholeCoverageKind } from "../plan/coverage.ts";
import { electionMsOf, type FaultRates } from "../plan/plan.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { Chooser } from "./chooser.ts";
import type { FaultTargets } from "./fault-nemesis.ts";

/** What clients know of the group that they call. */
export interface CallTargets<Query, Answer> extends FaultTargets {
  readonly app: App<Query, Answer>;
  /** The numbers of the calls begin after this one, or else with 1. */
  readonly numberBase?: number;
  host(node: NodeId): { readonly replica: object | undefined };
}

/** Draws the calls of clients. Each makes one call at a time, and some make only one. */
export class CallNemesis<Query, Answer> {
  readonly #world: CallTargets<Query, Answer>;
  readonly #faultRates: FaultRates;
  readonly #draw: Draw;
  readonly #chooser: Chooser;
  #callCount: number;

  constructor(
    world: CallTargets<Query, Answer>,
    faultRates: FaultRates,
    draw: Draw,
    chooser: Chooser,
  ) {
    this.#world = world;
    this.#faultRates = faultRates;
    this.#draw = draw;
    this.#chooser = chooser;
    this.#callCount = world.numberBase ?? 0;
  }

  /** Starts all clients. They go on for as long as they are told that their calls have ended. */
  begin(): void {
    for (let client = 1; client <= this.#faultRates.clients; client++) this.#callLater(client);
    const { keepsOrder, store } = this.#world.plan;
    if (keepsOrder === 1 && store === 0) this.#writeWithoutWaiting();
  }

  /** Keeps making writes at all nodes, whether or not the earlier ones have ended. */
  #writeWithoutWaiting(): void {
    const draw = this.#draw;
    const delay = 1 + draw.below(Math.ceil(electionMsOf(this.#world.plan) / 8) * usPerMs);
    this.#chooser.after(delay, () => {
      const node = draw.pick(this.#world.born);
      for (let count = draw.pick([1, 1, 3]); count > 0; count--) {
        this.callOnce(node, 0, ({ kind }) => kind === "write");
      }
      this.#writeWithoutWaiting();
    });
  }

  #callLater(client: number): void {
    const { callGapMs } = this.#faultRates;
    const delay = 1 + this.#draw.below(callGapMs * usPerMs);
    this.#chooser.after(delay, () => this.#call(client, ++this.#callCount));
  }

  #call(client: number, number: number): void {
    const { born: ids, leaders } = this.#world;
    const draw = this.#draw;
    const up = ids.filter((id) => this.#world.host(id).replica !== undefined);
    // Most clients know which nodes they cannot reach.
    const reachable = up.length > 0 && draw.chance(900) ? up : ids;
    // Leases matter only if the leader gets many requests.
    const toLeader = this.#world.plan.leaseReads === 1 ? 700 : 400;
    const isToLeader = leaders.length > 0 && draw.chance(toLeader);
    const node = draw.pick(isToLeader ? leaders : reachable);
    const timeoutMs = draw.chance(800) ? 0 : draw.between(1, 20) * this.#world.plan.tickMs;
    const abortMs = draw.chance(50) ? draw.between(1, 20) * this.#world.plan.tickMs : 0;
    this.#chooser.perform({ kind: "call", client, node, number, timeoutMs, abortMs });
  }

  /** Lets the client of a call that has ended repeat it, or make another. */
  callEnded(record: CallRecord<Query, Answer>): void {
    const { client, number } = record;
    const { callGapMs, clients } = this.#faultRates;
    // Additional clients make only one call.
    if (client > clients) return;
    const kind = this.#retryOf(record);
    if (kind === undefined) {
      this.#callLater(client);
      return;
    }
    this.#chooser.after(1 + this.#draw.below(callGapMs * usPerMs), () => {
      this.#world.coverage.count(kind);
      this.#call(client, number);
    });
  }

  /** Whether to repeat the call; if so, returns what that is called in coverage. */
  #retryOf({ call, ending }: CallRecord<Query, Answer>): WholeCoverageKind | undefined {
    const draw = this.#draw;
    if (ending.kind === "failed") {
      return draw.chance(this.#faultRates.retryPerMille) ? "write-retried" : undefined;
    }
    if (call.kind !== "write" || call.repeats !== true) return undefined;
    // A client that got its answer may have lost it again.
    const perMille = ending.kind === "unknown" ? 800 : 100;
    return draw.chance(perMille) ? "write-repeated" : undefined;
  }

  /** A call by a client that makes no other, of a kind that `fits`, if there is one. */
  callOnce(node: NodeId, timeoutMs: number, fits: (call: AppCall<Query>) => boolean): void {
    const { app, plan } = this.#world;
    let number = ++this.#callCount;
    for (let more = 1; more < 50 && !fits(callOf(app, plan.seed, number)); more++) {
      number = ++this.#callCount;
    }
    const client = this.#faultRates.clients + number;
    this.#chooser.perform({ kind: "call", client, node, number, timeoutMs, abortMs: 0 });
  }
}
