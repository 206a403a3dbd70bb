// In the service `store`, each replica runs a real `StoreMember` with tiny limits, and clients move between
// nodes while they run short workloads. Each entry also goes to a naive model, which shares only the decoding
// of commands with the store. The answer to a call must fit one of the states that the model went through
// during the call (I18 to I21).
//
// In seeds 1, 6, 11 and so on, workloads call as a user with a fresh login, an old one or a certificate, or
// as nobody, while administrators change the rules. The model checks every answer and every refusal by its
// own implementation of rights (I24).
//
// Some seeds, here and on the platform, flood a rate limit from all processes (I30). Random runs seldom use a
// whole tolerance, so `sim/test/platform/tolerance.test.ts` sets up the worst cases.
// `store/test/guards.test.ts` has rare coincidences, such as a change of members during a renewal.
import { assembleMember, type MemberAssembly, type StorePlatform } from "@quorate/coordinate";
import { type Entry, ignoreError, type NodeId, quorum, RaftError } from "@quorate/core";
import type { Companion, CompanionHost, StateMachine } from "@quorate/runtime";
import type { KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import { Violation } from "../../checking/checker.ts";
import { Draw } from "../../engine/draw.ts";
import { checkOrder } from "../checkers/verdict.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import type { Program } from "../computers/process.ts";
import { hasDefaults } from "../plan/defaults.ts";
import { electionMsOf } from "../plan/plan.ts";
import { isHeld } from "../plan/store-plan.ts";
import { scatter } from "../ports/scatter.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import { type Life, usPerMs } from "../ports/timeline.ts";
import type { HealedGroup, Service } from "../world/service.ts";
import type { WholeWorld } from "../world/world.ts";
import { checkRules } from "./checkers/access.ts";
import { textOf } from "./checkers/call.ts";
import { FastestClock } from "./checkers/fastest-clock.ts";
import { FormatChecker } from "./checkers/format.ts";
import { LeaseChecker } from "./checkers/leases.ts";
import { checkPlainCall } from "./checkers/plain.ts";
import { checkStatus, verifyInTurn } from "./checkers/status.ts";
import { Visitors } from "./checkers/visitors.ts";
import { WallSpread } from "./checkers/wall-spread.ts";
import { WriteOrderChecker } from "./checkers/write-order.ts";
import { WriteChecker } from "./checkers/writes.ts";
import { CheckedStore } from "./clients/checked-store.ts";
import { Client, outcomeOf } from "./clients/client.ts";
import { Connection } from "./clients/connection.ts";
import type { ClientContext } from "./clients/context.ts";
import { platformOf } from "./clients/platform.ts";
import { workloadOf } from "./clients/workloads.ts";
import { demandStoreLiveness } from "./liveness.ts";
import { ReferenceStore } from "./model/reference-store.ts";
import { observedMachine } from "./observed-machine.ts";

/** Runs a `StoreMember` in each process of a world, and connects it to the clients and the checkers. */
export class StoreService implements Service<KvQuery, KvAnswer>, ClientContext {
  readonly world: WholeWorld<KvQuery, KvAnswer>;
  readonly reference: ReferenceStore;
  readonly writes: WriteChecker;
  readonly order: WriteOrderChecker | undefined;
  readonly leases: LeaseChecker;
  readonly visitors: Visitors;
  /** The processes that clients can reach. */
  readonly stores: Map<NodeId, CheckedStore> = new Map();
  /** The numbers of the workloads that have not ended. */
  readonly workloads: Set<number> = new Set();
  readonly #format: FormatChecker;
  readonly #walls = new WallSpread();
  readonly #fastest: FastestClock;
  /** The lives of the processes that have a name, which is their place here. */
  readonly #named: Life[] = [];
  #calm: HealedGroup | undefined;

  constructor(world: WholeWorld<KvQuery, KvAnswer>) {
    const { timeline, plan } = world;
    this.world = world;
    this.#fastest = new FastestClock(timeline);
    this.reference = new ReferenceStore(() => ({
      worldMs: timeline.now / usPerMs,
      fastestMs: this.#fastest.now(),
    }));
    this.writes = new WriteChecker(this.reference);
    this.order = plan.keepsOrder === 1 ? new WriteOrderChecker() : undefined;
    this.leases = new LeaseChecker(this.reference, this.#walls);
    this.visitors = new Visitors(this.reference, {
      seed: plan.seed,
      prefix: "visitors/",
      roundMs: 3 * electionMsOf(plan),
      rateMin: 1 - plan.clockDriftPerMille / 1000,
    });
    this.#format = new FormatChecker(plan.heldFormat);
  }

  open(life: Life, clock: SkewedClock): Program<KvQuery, KvAnswer> {
    const { plan, timeline, isHealed } = this.world;
    const { node } = life;
    const { callTimeoutMs, sliceEffort, watchQueueCountMax, pageCountMax, batchBytesMax } = plan;
    const isOld = isHeld(plan, node) && !isHealed && timeline.now < plan.heldMs * usPerMs;
    // No uptime may run faster than this one, which makes leases end as early as they may.
    const uptime = { boot: node, ms: () => this.#fastest.now() };
    const assembly = assembleMember({
      platform: platformOf(clock, new Draw(plan.seed, node)),
      uptime: scatter(2, plan.seed, 83) === 0 ? uptime : undefined,
      ...(!hasDefaults(plan) && {
        callTimeoutMs,
        formatMax: isOld ? plan.heldFormat : undefined,
        windowBytesMax: plan.windowBytesMax || undefined,
        history: { countMax: plan.historyCountMax, bytesMax: plan.historyBytesMax },
        tuning: { sliceEffort, watchQueueCountMax, pageCountMax, batchBytesMax },
      }),
    });
    const { member, program } = assembly;
    if (this.world.host(node).damage === "apart") return program;
    if (!isOld) this.#format.agrees(node);
    this.stores.get(node)?.connection.cut();
    this.stores.set(node, new CheckedStore(this, member, new Connection(this, life, clock)));
    return { stateMachine: this.#machineOf(node, member), companion: this.#companionOf(assembly) };
  }

  /** A process sees the end of those on its machine. Odd nodes share one, and even nodes another. */
  processesOf(life: Life): Pick<StorePlatform, "processes"> {
    if (scatter(2, this.world.seed, 84) === 0) return {};
    const lifeOf = (name: string): Life | undefined => this.#named[Number(name)];
    const isVisible = (name: string): boolean => (lifeOf(name)?.node ?? NaN) % 2 === life.node % 2;
    const isGone = (name: string): boolean => isVisible(name) && lifeOf(name)?.isAlive === false;
    return { processes: { self: String(this.#named.push(life) - 1), isGone, isVisible } };
  }

  performed(what: WorldEvent): void {
    if (what.kind === "clock-jump") this.#fastest.jump(what.byMs);
    if (what.kind !== "errand") return;
    const { node, number } = what;
    const store = this.stores.get(node);
    if (store === undefined) return;
    const { run, draw } = workloadOf(this.world.seed, number);
    this.workloads.add(number);
    outcomeOf(run(new Client(this, draw, store, () => [...this.stores.values()]))).then(
      () => this.workloads.delete(number),
      (error: unknown) => this.world.broken(error),
    );
  }

  advanced(): void {
    let rate = 0;
    for (const host of this.world.hosts) rate = Math.max(rate, host.clockRatePerMille);
    this.#fastest.setRate(rate);
    this.#walls.noteQuorum(quorum(this.world.group.newest.voters.length));
    for (const [node, { connection }] of this.stores) {
      const { life, clock } = connection;
      if (life.isAlive) this.#walls.note(node, clock.wall() - this.#fastest.now(), clock.wallSetMs);
      if (life.isAlive && this.#calm?.members.includes(node) !== false) continue;
      connection.cut();
      this.stores.delete(node);
    }
  }

  settle(calm: HealedGroup): Promise<void> {
    this.#calm = calm;
    return demandStoreLiveness(this, calm);
  }

  check(): void {
    const { log, callers, group } = this.world;
    const plain = log.commands.filter(({ command }) => command[0] === 1);
    checkOrder(plain, callers.records);
    for (const record of callers.records) checkPlainCall(this.reference, record);
    this.writes.finish();
    this.visitors.finish();
    this.#format.finish(group);
  }

  /** The machine of `member`, which shows each entry to the model first, and is then compared with it. */
  #machineOf(node: NodeId, member: StoreMember): StateMachine<KvQuery, KvAnswer> {
    return observedMachine(member.stateMachine, (entries) => {
      for (const entry of entries) this.#take(entry);
      return (index) => {
        const state = this.reference.stateAt(index);
        checkRules(node, member.admin.access, state.rules);
        checkStatus(node, member.status(), state);
        verifyInTurn(node, member.machine, index);
      };
    });
  }

  #take(entry: Entry): void {
    const { coverage, trace, plan } = this.world;
    const steps = this.reference.take(entry);
    if (steps.length > 1) coverage.count("store-entry-shared");
    for (const step of steps) {
      const { command, before, state, time } = step;
      trace.line(
        () =>
          `@${time.worldMs}ms entry ${entry.index}, revision ${state.revision}: ${textOf(command)}`,
      );
      coverage.countKnown(`store-${command.kind}${state === before ? "-in-vain" : ""}`);
      if (command.kind === "write" && state.revision > before.revision + 1) {
        coverage.count("store-series");
      }
      if (state.format > before.format && state.keys.length > 0) {
        coverage.count("store-upgrade-with-keys");
      }
      if (state.format > before.format && state.leases.length > 0) {
        coverage.count("store-upgrade-with-leases");
      }
      if (command.kind === "drop-windows" && plan.windowBytesMax === 0) {
        throw new Violation("I20", `windows are dropped at ${entry.index}, within their budget`);
      }
      if (state.rules.isEnabled !== before.rules.isEnabled) {
        coverage.count(state.rules.isEnabled ? "access-enabled" : "access-disabled");
      }
      this.#format.stepped(step);
      this.leases.stepped(step);
    }
  }

  /** The companion of `member`, which tells the checker of formats whom it cannot reach. */
  #companionOf({ member, program: { companion } }: MemberAssembly): Companion<KvQuery, KvAnswer> {
    const { machine } = member;
    const start = (host: CompanionHost<KvQuery, KvAnswer>): void => {
      const { replica, node } = host;
      const ask: typeof host.ask = (to, ...question) => {
        const answer = host.ask(to, ...question);
        if (machine.format > this.world.plan.heldFormat || node.role !== "leader") return answer;
        const known = replica.members.list().members.find(({ id }) => id === to);
        if (machine.keyCount > 0 && known?.incarnation !== undefined) return answer;
        answer.catch((error: unknown) => {
          ignoreError(error);
          if (error instanceof RaftError && error.code === "unavailable") this.#format.exempt(to);
        });
        return answer;
      };
      replica.subscribe(({ kind }) => {
        if (kind !== "snapshot-restored") return;
        if (member.status().watchCount > 0) this.world.coverage.count("watch-over-snapshot");
        if (member.admin.access.isEnabled) this.world.coverage.count("access-over-snapshot");
      });
      companion.start({ ...host, ask });
    };
    return { ...companion, start };
  }
}
