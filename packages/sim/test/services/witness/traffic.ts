import { type NodeId, RaftError, type Term } from "@quorate/core";
import { Violation } from "../../../src/checking/checker.ts";
import { Draw } from "../../../src/engine/draw.ts";
import type { CallRecord } from "../../../src/whole/apps/call.ts";
import { commandName } from "../../../src/whole/apps/same-value.ts";
import { CallNemesis } from "../../../src/whole/faults/call-nemesis.ts";
import type { Chooser } from "../../../src/whole/faults/chooser.ts";
import { drawFate } from "../../../src/whole/faults/draw-fate.ts";
import { FaultNemesis } from "../../../src/whole/faults/fault-nemesis.ts";
import {
  drawFaultRates,
  electionMsOf,
  type FaultName,
  type FaultRates,
} from "../../../src/whole/plan/plan.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { WitnessWorld } from "./world.ts";

/** The numbers of the writes that are made here come after those of all other calls. */
const firstNumber = 2_000_000;

/** A call, and how it has ended. */
export type Write = CallRecord<unknown, unknown>;

/** Whether a write was refused for lack of disk space. */
export function isRefused({ ending }: Write): boolean {
  return "code" in ending && ending.code === "disk_full";
}

/** The usual clients and random faults, which episodes turn on and off, and writes with `ifTerm`. */
export class Traffic {
  /** Whether clients make calls. */
  isOn = false;
  /** Whether random faults strike, and frames are lost, late or repeated. */
  isRough = false;
  readonly #world: WitnessWorld;
  readonly #rates: FaultRates;
  readonly #draw: Draw;
  readonly #faults: FaultNemesis;
  /** The option `ifTerm` of each command that had one. */
  readonly #terms = new Map<string, Term>();
  #number = firstNumber;
  #faultsEndAt: Microseconds = 0;

  constructor(world: WitnessWorld) {
    const { seed, plan, timeline } = world;
    const electionMs = electionMsOf(plan);
    const rates = { ...drawFaultRates(plan), clients: 3, callGapMs: electionMs };
    const draw = new Draw(seed, 113);
    [this.#world, this.#rates, this.#draw] = [world, rates, draw];
    const chooser: Chooser = {
      after: (delay, choose) => timeline.choose(delay, choose),
      perform: (what) => timeline.add(0, "step", () => world.perform(what)),
    };
    const whileOn: Chooser["after"] = (delay, choose) =>
      chooser.after(delay, () => (this.isOn ? choose() : whileOn(electionMs * usPerMs, choose)));
    const calls = new CallNemesis(world, rates, draw, { ...chooser, after: whileOn });
    this.#faults = new FaultNemesis(world, rates.faultMs, draw, {
      after: (delay, choose) => {
        this.#noteFault(delay);
        chooser.after(delay, choose);
      },
      perform: (what) => {
        if ("forMs" in what) this.#noteFault(what.forMs * usPerMs);
        if ("downMs" in what) this.#noteFault(what.downMs * usPerMs);
        chooser.perform(what);
      },
      callOnce: (node, timeoutMs, fits) => calls.callOnce(node, timeoutMs, fits),
    });
    world.drawFate = () => (this.isRough ? drawFate(rates, draw) : undefined);
    world.onCallEnded = (record) => calls.callEnded(record);
    calls.begin();
    const repeat = (gapMs: number, act: () => void): void =>
      whileOn(1 + draw.below(gapMs * usPerMs), () => {
        act();
        repeat(gapMs, act);
      });
    repeat(electionMs, () => this.#writeIfTerm());
    repeat(rates.faultGapMs, () => this.#strikeIfRough());
  }

  /** Whether a fault that has struck still lasts, or has steps to come. */
  get hasFaults(): boolean {
    return this.#world.timeline.now <= this.#faultsEndAt;
  }

  /** Makes a fault of this kind happen now. */
  strike(name: FaultName): void {
    this.#faults.strike(name);
  }

  /** Makes a write at `node`, with `padding` more bytes than it needs. */
  write(node: NodeId, padding = 0, ifTerm?: Term): Write {
    const number = ++this.#number;
    const command = this.#world.registers.put(number, padding);
    const request = { client: number, node, number, timeoutMs: 0, abortMs: 0 };
    const call = { kind: "write", command } as const;
    if (ifTerm === undefined) return this.#world.callers.make(request, { call });
    this.#terms.set(commandName(command), ifTerm);
    return this.#world.callers.make(request, {
      call,
      propose: (replica) =>
        replica.propose(command, { ifTerm }).catch((error: unknown) => this.#onRefused(error)),
    });
  }

  /** Makes a linearizable read at `node`. */
  read(node: NodeId): Write {
    const number = ++this.#number;
    const request = { client: number, node, number, timeoutMs: 0, abortMs: 0 };
    return this.#world.callers.make(request, { call: this.#world.registers.get });
  }

  /** Throws a `Violation` if a command with `ifTerm` has taken effect in an entry of another term. */
  check(): void {
    for (const { command, index, term } of this.#world.log.commands) {
      const ifTerm = this.#terms.get(commandName(command));
      if (ifTerm === undefined) continue;
      this.#world.count("if-term-applied");
      if (ifTerm === term) continue;
      throw new Violation("contract", `a command for term ${ifTerm} is entry ${term}/${index}`);
    }
  }

  /** The checkers allow `not_leader` for no other call, so they are given another code with that outcome. */
  #onRefused(error: unknown): never {
    if (!(error instanceof RaftError) || error.code !== "not_leader") throw error;
    this.#world.count("if-term-refused");
    throw new RaftError("unavailable", error.message);
  }

  /** Writes as work for the leader does, which may not have noticed that its term is over. */
  #writeIfTerm(): void {
    const latest = [...this.#world.leaderOfTerm].slice(-4);
    if (latest.length === 0) return;
    const [term, node] = this.#draw.pick(latest);
    this.write(node, 0, term);
  }

  #noteFault(forUs: Microseconds): void {
    this.#faultsEndAt = Math.max(this.#faultsEndAt, this.#world.timeline.now + forUs);
  }

  #strikeIfRough(): void {
    const { faults } = this.#rates;
    if (this.isRough && faults.length > 0) this.strike(this.#draw.pick(faults));
  }
}
