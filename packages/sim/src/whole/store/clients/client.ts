import { RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import type { StoreReadOptions } from "@quorate/store";
import type { Draw } from "../../../engine/draw.ts";
import type { WholeCoverageKind } from "../../plan/coverage.ts";
import { electionMsOf } from "../../plan/plan.ts";
import { usPerMs } from "../../ports/timeline.ts";
import { Patience } from "../../world/callers.ts";
import type { JudgedStore } from "./judged-store.ts";
import { Requests } from "./requests.ts";
import type { Scene } from "./scene.ts";

/** What an errand works with. It lives outside of the nodes, and outlasts their processes. */
export class Client {
  readonly scene: Scene;
  /** The only source of chance for its errand. */
  readonly draw: Draw;
  readonly requests: Requests;
  readonly electionMs: number;
  /** The process that it talks to. */
  store: JudgedStore;
  readonly #running: () => readonly JudgedStore[];

  constructor(scene: Scene, draw: Draw, store: JudgedStore, running: () => readonly JudgedStore[]) {
    this.scene = scene;
    this.draw = draw;
    this.requests = new Requests(draw, scene.ledger);
    this.electionMs = electionMsOf(scene.world.plan);
    this.store = store;
    this.#running = running;
  }

  /** Whether the faults have ended, so that the errand should, too. */
  get isLate(): boolean {
    return this.scene.world.isHealed;
  }

  /** Turns to any process that runs; often to one that takes itself for the leader. */
  move(): void {
    const running = this.#running();
    const { leaders } = this.scene.world;
    const leading = running.filter(({ line }) => leaders.includes(line.life.node));
    if (running.length > 0) this.store = this.draw.pick([...running, ...leading]);
  }

  /** Waits for any time up to `msMax`. */
  rest(msMax: number): Promise<void> {
    const delay = 1 + this.draw.below(Math.ceil(msMax * usPerMs));
    return new Promise((resolve) => this.scene.world.timeline.add(delay, "call", resolve));
  }

  count(kind: WholeCoverageKind): void {
    this.scene.world.coverage.count(kind);
  }

  /** Draws how long to wait for a call. */
  options(): CallOptions {
    const { plan, timeline } = this.scene.world;
    if (this.draw.chance(750)) return {};
    const timeoutMs = this.draw.between(1, 20) * plan.tickMs;
    if (this.draw.chance(700)) return { timeoutMs };
    const signal = new Patience();
    const abortUs = this.draw.below(this.draw.pick([1, timeoutMs]) * usPerMs);
    timeline.add(abortUs, "call", () => signal.abort(), this.store.line.life);
    return { signal };
  }

  /** Also draws how fresh a read must be. It relies on clocks only where the plan allows that. */
  readOptions(): StoreReadOptions {
    const { world, ledger } = this.scene;
    const choices: StoreReadOptions[] = [
      {},
      {},
      { consistency: "local" },
      { consistency: "local", atLeast: ledger.state.revision },
    ];
    if (world.plan.leaseReads === 1) {
      choices.push(
        { consistency: "lease" },
        { consistency: "local", stalenessMsMax: this.electionMs },
      );
    }
    return { ...this.options(), ...this.draw.pick(choices) };
  }
}

/** What a call returns, or the error with which it fails. The judges have seen either. */
export async function outcomeOf<T>(call: Promise<T>): Promise<T | RaftError> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof RaftError) return error;
    throw error;
  }
}
