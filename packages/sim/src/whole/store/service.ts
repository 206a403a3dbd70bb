import { type Entry, type NodeId, RaftError } from "@quorate/core";
import type { Companion, CompanionHost, StateMachine } from "@quorate/runtime";
import { type KvAnswer, type KvQuery, StoreMember } from "@quorate/store";
import type { Happening } from "../decisions/decision.ts";
import type { Program } from "../hosts/process.ts";
import { digestOf } from "../judges/one-log.ts";
import { judgeOrder } from "../judges/verdict.ts";
import { isHeld } from "../plan/store-plan.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import { type Life, usPerMs } from "../ports/timeline.ts";
import type { Calm, Service } from "../world/service.ts";
import type { WholeWorld } from "../world/world.ts";
import { Client, outcomeOf } from "./clients/client.ts";
import { errandOf } from "./clients/errands.ts";
import { JudgedStore } from "./clients/judged-store.ts";
import { Line } from "./clients/line.ts";
import type { Scene } from "./clients/scene.ts";
import { textOf } from "./judges/call.ts";
import { FastestClock } from "./judges/fastest-clock.ts";
import { FormatJudge } from "./judges/format.ts";
import { LeaseJudge } from "./judges/leases.ts";
import { judgePlainCall } from "./judges/plain.ts";
import { judgeStatus } from "./judges/status.ts";
import { WriteJudge } from "./judges/writes.ts";
import { demandStoreLiveness } from "./liveness.ts";
import { Ledger } from "./model/ledger.ts";

/** Runs a `StoreMember` in each process of a world, and connects it to the clients and the judges. */
export class StoreService implements Service<KvQuery, KvAnswer>, Scene {
  readonly world: WholeWorld<KvQuery, KvAnswer>;
  readonly ledger: Ledger;
  readonly writes: WriteJudge;
  readonly leases: LeaseJudge;
  /** The processes that clients can reach. */
  readonly stores: Map<NodeId, JudgedStore> = new Map();
  /** The numbers of the errands that have not ended. */
  readonly errands: Set<number> = new Set();
  readonly #format = new FormatJudge();
  readonly #fastest: FastestClock;
  #calm: Calm | undefined;

  constructor(world: WholeWorld<KvQuery, KvAnswer>) {
    const { timeline } = world;
    this.world = world;
    this.#fastest = new FastestClock(timeline);
    this.ledger = new Ledger(() => ({
      worldMs: timeline.now / usPerMs,
      fastestMs: this.#fastest.now(),
    }));
    this.writes = new WriteJudge(this.ledger);
    this.leases = new LeaseJudge(this.ledger);
  }

  open(life: Life, clock: SkewedClock): Program<KvQuery, KvAnswer> {
    const { plan, timeline, isHealed } = this.world;
    const { node } = life;
    const { callTimeoutMs, sliceEffort, watchQueueCountMax, pageCountMax, batchBytesMax } = plan;
    const isOld = isHeld(plan, node) && !isHealed && timeline.now < plan.heldMs * usPerMs;
    const member = new StoreMember({
      clock,
      callTimeoutMs,
      formatMax: isOld ? 1 : undefined,
      history: { countMax: plan.historyCountMax, bytesMax: plan.historyBytesMax },
      tuning: { sliceEffort, watchQueueCountMax, pageCountMax, batchBytesMax },
    });
    const { stateMachine, companion } = member;
    if (this.world.host(node).damage === "apart") return { stateMachine, companion };
    if (!isOld) this.#format.agrees(node);
    this.stores.get(node)?.line.cut();
    this.stores.set(node, new JudgedStore(this, member, new Line(this, life, clock)));
    return { stateMachine: this.#machineOf(node, member), companion: this.#companionOf(member) };
  }

  performed(what: Happening): void {
    if (what.kind === "clock-jump") this.#fastest.jump(what.byMs);
    if (what.kind !== "errand") return;
    const { node, number } = what;
    const store = this.stores.get(node);
    if (store === undefined) return;
    const { run, draw } = errandOf(this.world.seed, number);
    this.errands.add(number);
    outcomeOf(run(new Client(this, draw, store, () => [...this.stores.values()]))).then(
      () => this.errands.delete(number),
      (error: unknown) => this.world.broken(error),
    );
  }

  advanced(): void {
    let rate = 0;
    for (const host of this.world.hosts) rate = Math.max(rate, host.clockRatePerMille);
    this.#fastest.setRate(rate);
    for (const [node, { line }] of this.stores) {
      if (line.life.isAlive && this.#calm?.members.includes(node) !== false) continue;
      line.cut();
      this.stores.delete(node);
    }
  }

  settle(calm: Calm): Promise<void> {
    this.#calm = calm;
    return demandStoreLiveness(this, calm);
  }

  judge(): void {
    const { log, callers, group } = this.world;
    const plain = log.commands.filter(({ command }) => command[0] === 1);
    judgeOrder(plain, callers.records);
    for (const record of callers.records) judgePlainCall(this.ledger, record);
    this.writes.finish();
    this.#format.finish(group);
  }

  /** The machine of `member`, which shows each entry to the model first, and is then compared with it. */
  #machineOf(node: NodeId, member: StoreMember): StateMachine<KvQuery, KvAnswer> {
    const machine = member.stateMachine;
    return {
      ...digestOf(machine),
      snapshots: machine.snapshots,
      query: (query) => machine.query(query),
      apply: (entries) => {
        for (const entry of entries) this.#take(entry);
        const check = (results: readonly Uint8Array[]): readonly Uint8Array[] => {
          const last = entries.at(-1);
          if (last !== undefined) {
            judgeStatus(node, member.status(), this.ledger.stateAt(last.index));
          }
          return results;
        };
        const results = machine.apply(entries);
        return "then" in results ? results.then(check) : check(results);
      },
    };
  }

  #take(entry: Entry): void {
    const { coverage, trace } = this.world;
    const steps = this.ledger.take(entry);
    if (steps.length > 1) coverage.count("store-entry-shared");
    for (const step of steps) {
      const { command, before, state, time } = step;
      trace.line(
        () =>
          `@${time.worldMs}ms entry ${entry.index}, revision ${state.revision}: ${textOf(command)}`,
      );
      coverage.countKnown(`store-${command.kind}${state === before ? "-in-vain" : ""}`);
      if (state.format > before.format && state.keys.length > 0) {
        coverage.count("store-upgrade-with-keys");
      }
      this.#format.stepped(step);
      this.leases.stepped(step);
    }
  }

  /** The companion of `member`, which tells the judge of formats whom it cannot reach. */
  #companionOf(member: StoreMember): Companion<KvQuery, KvAnswer> {
    const { companion, machine } = member;
    const start = (host: CompanionHost<KvQuery, KvAnswer>): void => {
      const { replica, node } = host;
      const ask: typeof host.ask = (to, ...question) => {
        const answer = host.ask(to, ...question);
        if (machine.format > 1 || node.role !== "leader") return answer;
        const known = replica.members.list().members.find(({ id }) => id === to);
        if (machine.keyCount > 0 && known?.incarnation !== undefined) return answer;
        answer.catch((error: unknown) => {
          if (error instanceof RaftError && error.code === "unavailable") this.#format.excuse(to);
        });
        return answer;
      };
      replica.subscribe(({ kind }) => {
        if (kind !== "snapshot-restored" || member.status().watchCount === 0) return;
        this.world.coverage.count("watch-over-snapshot");
      });
      companion.start({ ...host, ask });
    };
    return { ...companion, start };
  }
}
