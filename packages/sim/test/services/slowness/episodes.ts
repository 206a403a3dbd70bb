// The service `slowness` makes one member or link slow for one to twelve minutes. The group has three or five
// voters, and sometimes a learner or a host without a copy. A slow member has slow syncs, a slow `apply` or a
// late event loop, is distant, or loses a tenth of its packets. These are the demands (L16):
//
// - After 30 s and at most one handover, nine in ten calls at each sound member take at most 1.5 times as
//   long as before, plus 20 ms.
// - The leader names the slow voter and the cause, and no member ever names another.
// - There is no handover if all members are equally distant, and there are at most two in ten minutes if all
//   are slow.
// - A priority or the placement gets the leadership back after a recovery, and a leader is elected however
//   slow the disks are.
import { assert, at, type NodeId } from "@quorate/core";
import { Draw } from "../../../src/engine/draw.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { Driver } from "../../../src/whole/state-machines/driver.ts";
import type { Injector } from "../../../src/whole/state-machines/injector.ts";
import type { AnyReplica } from "../../../src/whole/state-machines/testbed.ts";
import { graceMs, SlownessChecker } from "./checker.ts";
import { SlowFaults } from "./faults.ts";
import {
  hasShutdown,
  isOfLink,
  type SlowEpisode,
  type SlowFault,
  type SlownessPlan,
} from "./plan.ts";
import type { SlowTestbed, TimedCall } from "./testbed.ts";
import { Traffic } from "./traffic.ts";

/** For how long calls are timed in one go. */
const sampleMs = 10_000;

/** How long a priority or the placement may take to return the leadership to a voter that has recovered. */
const returnMs = { priority: 120_000, placement: 900_000 };

/** No call may take this long during a shutdown. It is less than an election timeout. */
const pauseMsMax = 900;

/** After the time of this many syncs, a group on slow disks must have a new leader and a new commit. */
const electionSyncsMax = 20;

/** Takes a group through the episodes of a plan. */
export class SlowEpisodes {
  readonly #plan: SlownessPlan;
  readonly #driver: Driver<Traffic, SlowTestbed>;
  readonly #faults: SlowFaults;
  readonly #draw: Draw;

  constructor(testbed: SlowTestbed, injector: Injector, plan: SlownessPlan) {
    this.#plan = plan;
    this.#driver = new Driver(testbed, new Traffic(testbed, plan));
    this.#faults = new SlowFaults(testbed.world, injector, plan);
    this.#draw = new Draw(plan.seed, 104);
  }

  /** Throws what the checkers find. */
  async play(): Promise<void> {
    const [driver, plan] = [this.#driver, this.#plan];
    const voters = driver.votersOf(await driver.converge());
    for (const id of voters.slice(plan.voters)) {
      const change = this.#replicaOn(at(voters, 0)).members.change({ kind: "demote", id });
      await driver.untilDone("a voter is not demoted", change);
    }
    for (const episode of plan.episodes) {
      await (episode.fault === "slow-election" ? this.#elect(episode) : this.#play(episode));
    }
    await driver.converge();
    // The calls that are already planned end before the history is checked.
    await driver.testbed.pass(driver.clients.everyMs + 1000);
  }

  async #play(episode: SlowEpisode): Promise<void> {
    const driver = this.#driver;
    const { fault, on, chosenBy } = episode;
    if (on === "leader" && chosenBy !== undefined) {
      const voters = driver.votersOf(await driver.converge());
      await this.#choose(chosenBy, at(voters, chosenBy === "transfer" ? 1 : 0));
    }
    const usual = await this.#callsDuring(sampleMs + this.#draw.below(5000), []);
    const victims = this.#victimsOf(episode, driver.votersOf(await driver.converge()));
    const checker = new SlownessChecker(driver, episode, usual);
    // Lost packets and full queues really can make the links of one member much slower than the others.
    const mayBeNamed =
      on === "all" ? fault === "packet-loss" || fault === "overloaded-links" : on !== "non-voter";
    if (mayBeNamed) for (const node of victims) checker.suspects.add(node);
    driver.testbed.tell(`episode ${JSON.stringify(episode)} strikes ${victims.join(" ")}`);
    driver.onStep = () => checker.look();
    this.#faults.begin(episode, victims);
    if (hasShutdown(fault)) await this.#shutDown(episode, victims, checker);
    else if (on === "all" || on === "each-leader") await this.#endure(episode, checker);
    else {
      await this.#workAround(episode, victims, checker);
      if (on === "follower" && chosenBy !== undefined) {
        await this.#choose(chosenBy, at(victims, 0));
        await this.#workAround(episode, victims, checker, true);
      }
      await this.#recover(episode, at(victims, 0), checker);
    }
    driver.onStep = undefined;
  }

  /** The leader is killed while all disks are very slow. Another must be elected, and commit in its term. */
  async #elect(episode: SlowEpisode): Promise<void> {
    const driver = this.#driver;
    const { testbed } = driver;
    const { ms = 300 } = episode;
    await driver.converge();
    this.#faults.begin(episode, testbed.world.born);
    await driver.run(this.#draw.below(3 * ms));
    const { id, term } = await driver.until("no-leader", "on slow disks", () => driver.leader);
    const computer = testbed.world.host(testbed.computerOf(id));
    testbed.tell(`n${computer.id} is killed while syncs take ${ms} ms`);
    computer.crash("kill", 1000);
    const lastIndex = Math.max(...driver.statuses.map(({ last }) => last.index));
    const hasCommitted = (): boolean =>
      driver.statuses.some((status) => status.term > term && status.commitIndex > lastIndex);
    await driver.run(electionSyncsMax * ms, hasCommitted);
    if (!hasCommitted()) throw driver.failure("no-leader", `syncs take ${ms} ms`);
    this.#faults.end();
    computer.start();
    await driver.converge();
  }

  /** One member or link is slow: a sound voter must lead, after one handover at most. */
  async #workAround(
    { fault, on, chosenBy, ms = 0, forMs = 60_000 }: SlowEpisode,
    victims: readonly NodeId[],
    checker: SlownessChecker,
    isChosen = on === "leader" && chosenBy !== undefined,
  ): Promise<void> {
    const fromMs = this.#driver.nowMs;
    const didLead = this.#leads(at(victims, 0));
    const calls = await this.#callsDuring(forMs, isOfLink(fault) ? [] : victims);
    const since = (startMs: number, lengthMs = Infinity): readonly TimedCall[] =>
      calls.filter(
        (call) => call.at >= startMs * usPerMs && call.at < (startMs + lengthMs) * usPerMs,
      );
    if (isChosen && fault === "distance") {
      checker.checkRest(fromMs, Number(!didLead));
      if (!this.#leads(at(victims, 0))) checker.fail("leader-not-chosen", "a near voter leads");
      return checker.checkServed(calls);
    }
    checker.checkRest(fromMs, Number(didLead));
    checker.checkSpeed(since(fromMs + graceMs, sampleMs));
    checker.checkSpeed(since(fromMs + graceMs));
    // Until the handover, calls may fail beyond a cut link, or at a leader that takes seconds for a write.
    const { beganMs = fromMs, endedMs = fromMs } = checker.movesSince(fromMs)[0] ?? {};
    const isCutOff = ({ node }: TimedCall): boolean => fault === "cut-link" && node === victims[1];
    checker.checkServed(since(ms < 1000 ? fromMs : beganMs).filter((call) => !isCutOff(call)));
    checker.checkServed(since(endedMs));
    // A link between followers carries nothing, so nobody need notice that it is slow.
    const isNoticed = fault === "slow-link" ? didLead : fault !== "cut-link" && on !== "non-voter";
    if (isNoticed) checker.checkNamed(fromMs + graceMs);
  }

  /** The fault ends: nobody stays named, and only a priority or the placement moves the leadership. */
  async #recover(
    { fault, on, chosenBy }: SlowEpisode,
    victim: NodeId,
    checker: SlownessChecker,
  ): Promise<void> {
    const driver = this.#driver;
    const fromMs = driver.nowMs;
    const onHosts = this.#plan.runs === "hosts";
    await this.#endFault(fault, checker);
    const chooser = chosenBy ?? (onHosts && on === "leader" ? "placement" : undefined);
    if (chooser === "priority" || chooser === "placement") {
      // Fewer calls make the long wait cheaper.
      driver.clients.everyMs = 2000;
      await driver.run(fromMs + returnMs[chooser] - driver.nowMs, () => this.#leads(victim));
      driver.clients.everyMs = this.#plan.callEveryMs;
      if (!this.#leads(victim)) checker.fail("leader-not-chosen", `the ${chooser} has no effect`);
    }
    checker.checkRest(fromMs, Number(chooser === "priority" || (onHosts && chooser !== undefined)));
  }

  /** No other leader would do better, so leadership must come to rest. */
  async #endure(episode: SlowEpisode, checker: SlownessChecker): Promise<void> {
    const driver = this.#driver;
    const { fault, on, forMs = 60_000 } = episode;
    const fromMs = driver.nowMs;
    if (fault === "overloaded-links") driver.clients.commandBytes = this.#faults.overloadBytes;
    driver.onStep = () => {
      checker.look();
      const [move] = checker.movesSince(driver.nowMs - 1);
      if (on !== "each-leader" || move === undefined) return;
      this.#faults.end();
      this.#faults.begin(episode, [move.to]);
      checker.suspects.add(move.to);
    };
    const calls = await this.#callsDuring(forMs, []);
    driver.onStep = () => checker.look();
    driver.clients.commandBytes = 0;
    const isSound = on === "all" && (fault === "noise" || fault === "distance");
    checker.checkRest(fromMs, isSound ? 0 : 2);
    if (isSound) checker.checkServed(calls);
    await this.#endFault(fault, checker);
  }

  /** The leader shuts down, and must hand over to a sound follower without a long pause. */
  async #shutDown(
    { forMs = 4000 }: SlowEpisode,
    victims: readonly NodeId[],
    checker: SlownessChecker,
  ): Promise<void> {
    const driver = this.#driver;
    const { testbed } = driver;
    await driver.run(forMs);
    const fromMs = driver.nowMs;
    const { id } = await driver.until("no-leader", "before a shutdown", () => driver.leader);
    const computer = testbed.world.host(testbed.computerOf(id));
    testbed.tell(`n${computer.id} shuts down`);
    computer.close(() => {});
    checker.checkServed(await this.#callsDuring(sampleMs, [...victims, computer.id]), pauseMsMax);
    checker.checkRest(fromMs, 1);
    this.#faults.end();
    await driver.until("not-stopped", `n${computer.id}`, () => !computer.isUp || undefined);
    computer.start();
    await driver.converge();
  }

  async #endFault(fault: SlowFault, checker: SlownessChecker): Promise<void> {
    const driver = this.#driver;
    driver.testbed.tell("the fault ends");
    this.#faults.end();
    // No call shows that a link between followers has recovered. The group looks at it every 30 s.
    const waitMs = graceMs + (fault === "slow-link" ? 30_000 : 0);
    // The members measure that time by their own clocks, which drift in runs with lease reads.
    const { world } = driver.testbed;
    const perMille = Math.min(...world.born.map((node) => world.host(node).clockRatePerMille));
    await driver.run(Math.ceil((1000 * waitMs) / perMille));
    const fromMs = driver.nowMs;
    checker.checkServed(await this.#callsDuring(sampleMs / 2, []));
    checker.checkCleared(fromMs);
  }

  /** Runs for `ms`. Returns the calls of that time once they have ended, except for those at `exempt`. */
  async #callsDuring(ms: number, exempt: readonly NodeId[]): Promise<readonly TimedCall[]> {
    const driver = this.#driver;
    const first = driver.clients.calls.length;
    await driver.run(ms);
    const calls = driver.clients.calls.slice(first).filter(({ node }) => !exempt.includes(node));
    await driver.untilEnded(calls);
    return calls;
  }

  async #choose(how: "priority" | "transfer", node: NodeId): Promise<void> {
    const driver = this.#driver;
    const leader = this.#replicaOn(driver.testbed.computerOf((await driver.converge()).id));
    // The program on a host names voters by their hosts.
    const id = this.#plan.runs === "hosts" ? node : this.#replicaOn(node).status().id;
    driver.testbed.tell(`an operator chooses n${node} by a ${how}`);
    const request =
      how === "priority"
        ? leader.members.change({ kind: "update", id, priority: 5 })
        : leader.transferLeadership(id);
    await driver.untilDone(`a ${how} fails`, request);
  }

  /** `voters` begin with the leader. The second end of a link is always a follower. */
  #victimsOf({ fault, on }: SlowEpisode, voters: readonly NodeId[]): readonly NodeId[] {
    const { born } = this.#driver.testbed.world;
    if (on === "all") return born;
    const followers = this.#draw.some(voters.slice(1), 2);
    const outsider = on === "non-voter" ? born.find((node) => !voters.includes(node)) : undefined;
    const victim = outsider ?? at(on.endsWith("leader") ? voters : followers, 0);
    return isOfLink(fault) ? [victim, at(followers, 1)] : [victim];
  }

  #leads(node: NodeId): boolean {
    return this.#driver.testbed.replicaOn(node)?.status().role === "leader";
  }

  #replicaOn(node: NodeId): AnyReplica {
    const replica = this.#driver.testbed.handleOn(node);
    assert(replica !== undefined, "a voter has a replica");
    return replica;
  }
}
