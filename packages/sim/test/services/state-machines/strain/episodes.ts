// A strained run gives a group with the default options a bottleneck: links of 2 to 8 Mbit/s, disks of 2 or
// 4 MB/s, or a slow `apply`. Callers offer up to five times what that carries. Meanwhile processes are killed,
// machines lose power, and members turn slow. The run demands no throughput and no latency. Besides the
// checkers of replicas, of the disks and of the history, it demands these things (I31, L13):
//
// - Unless a process or a link is interrupted, the writes of one process keep their order.
// - Without a disturbance, no link and no log holds more work than fits into the timeout of a call.
// - A leader is elected, and commits, however slow the disks are.
// - After the load, a write and a read succeed at every computer, and no replica keeps anything of the writes
//   that have ended.
import { at, type NodeId } from "@quorate/core";
import { missBound } from "../../../../src/engine/patience.ts";
import { Draw } from "../../../../src/engine/draw.ts";
import type { KvQuery } from "../../../../src/whole/apps/kv-app.ts";
import { checkCallOrder } from "../../../../src/whole/checkers/call-order.ts";
import { checkStatuses } from "../../../../src/whole/checks/explanations.ts";
import { between } from "../../../../src/whole/faults/partition.ts";
import { usPerMs } from "../../../../src/whole/ports/timeline.ts";
import type { AnyCall } from "../../../../src/whole/state-machines/clients.ts";
import { Driver } from "../../../../src/whole/state-machines/driver.ts";
import type { Injector } from "../../../../src/whole/state-machines/injector.ts";
import { callTimeoutMs, type MachinesPlan } from "../../../../src/whole/state-machines/plan.ts";
import type { Testbed } from "../../../../src/whole/state-machines/testbed.ts";
import { performFault } from "../../../../src/whole/world/perform-fault.ts";
import { Load } from "./load.ts";
import { type Disturbance, type LoadEpisode, rateOf, servedRateOf, type Strain } from "./plan.ts";
import { Throttle } from "./throttle.ts";

/** How long a load lasts. */
const loadMs = 15_000;

/** The capacity that is assumed without a bottleneck, in commands a second. */
const capacityMax = 200;

/** After the time of this many syncs, a group on slow disks must have a new leader and a new commit. */
const electionSyncsMax = 20;

/** Takes a group through the loads of a plan. */
export class LoadEpisodes {
  readonly #plan: MachinesPlan & Strain;
  readonly #driver: Driver<Load>;
  readonly #throttle: Throttle;
  readonly #draw: Draw;

  constructor(testbed: Testbed<KvQuery>, injector: Injector, plan: MachinesPlan & Strain) {
    this.#plan = plan;
    this.#driver = new Driver(testbed, new Load(testbed, plan.seed, plan.leaseReads));
    this.#throttle = new Throttle(testbed.world);
    this.#draw = new Draw(plan.seed, 97);
    injector.fault = this.#throttle;
  }

  /** Throws what the checkers find. */
  async play(): Promise<void> {
    this.#throttle.set(this.#plan);
    await this.#demandService();
    for (const episode of this.#plan.loads) await this.#play(episode);
  }

  async #play(episode: LoadEpisode): Promise<void> {
    const [driver, plan] = [this.#driver, this.#plan];
    const { testbed, clients } = driver;
    const { factor, largeBytes, disturbances = [], inSessions = false } = episode;
    const voters = driver.votersOf(await driver.converge());
    const nodes = sitesOf(episode, voters, testbed.world.born);
    if (inSessions) {
      const opened = Promise.all(nodes.map((node) => clients.openSession(node)));
      await driver.untilDone("a session is not opened", opened);
    }

    testbed.tell(`load ${JSON.stringify(episode)} at ${nodes.join(" ")}, led by ${at(voters, 0)}`);
    const [first, endMs] = [clients.calls.length, driver.nowMs + loadMs];
    const writers = { nodes, inSessions, bytes: plan.commandBytes };
    if (disturbances.length === 0 && largeBytes === undefined) {
      driver.onStep = () => this.#checkQueues();
    }
    if (largeBytes !== undefined) clients.write({ ...writers, bytes: largeBytes });
    clients.offer(writers, factor * Math.min(capacityMax, servedRateOf(plan)), loadMs);
    for (const disturbance of disturbances) {
      await driver.run(this.#draw.below(Math.floor(loadMs / (disturbances.length + 1))));
      testbed.tell(disturbance);
      await this.#disturb(disturbance, episode, voters);
    }
    await driver.run(endMs - driver.nowMs);
    testbed.tell("the load ends");
    await driver.untilEnded(clients.calls);
    driver.onStep = undefined;
    checkStatuses(driver.statuses, false, plan.onHosts);
    if (disturbances.every((each) => each === "slow-leader" || each === "slow-follower")) {
      checkCallOrder(clients.calls.slice(first));
    }

    this.#throttle.set(plan);
    await this.#demandService();
    await driver.until(
      "queue-not-bounded",
      "a replica keeps proposals that have ended",
      () =>
        driver.statuses.every(
          ({ pending, proposalBytes }) => pending.proposals + proposalBytes === 0,
        ) || undefined,
    );
  }

  /** `voters` begin with the one that led when the load began. */
  async #disturb(
    disturbance: Disturbance,
    { electionSyncMs = 2000 }: LoadEpisode,
    voters: readonly NodeId[],
  ): Promise<void> {
    const [driver, draw, plan] = [this.#driver, this.#draw, this.#plan];
    const { testbed } = driver;
    const { world } = testbed;
    const node = driver.leader === undefined ? at(voters, 0) : testbed.computerOf(driver.leader.id);
    const others = voters.filter((other) => other !== node);
    const down = { node, downMs: draw.pick([200, 3000]), survivePerMille: draw.pick([0, 500]) };
    switch (disturbance) {
      case "kill-leader":
        return performFault(world, { kind: "crash", how: "kill", ...down });
      case "restart-leader":
        return performFault(world, { kind: "close", ...down });
      case "power-loss": {
        const victims = draw.some(voters, draw.between(1, voters.length));
        // Power fails at a moment at which a victim has something to lose, if there is one soon.
        await driver.run(3000, () =>
          victims.some((victim) => {
            const status = testbed.replicaOn(victim)?.status();
            return status !== undefined && status.last.index > status.persistedIndex;
          }),
        );
        for (const victim of victims) {
          performFault(world, { kind: "crash", how: "power", ...down, node: victim });
        }
        return;
      }
      case "slow-election":
        return this.#elect(electionSyncMs);
      case "slow-leader":
      case "slow-follower": {
        const slow = draw.pick([{ syncMs: 3000 }, { roundTripMs: 600 }, { applyCallMs: 3000 }]);
        const victim = disturbance === "slow-leader" ? node : draw.pick(others);
        return this.#throttle.set({ ...plan, ...slow }, [victim]);
      }
      case "packet-loss":
        // Linux sends a lost packet again after 200 ms at the earliest.
        return this.#throttle.set(plan, [draw.pick(voters)], () =>
          draw.chance(100) ? 200 * usPerMs : 0,
        );
      case "pauses":
      case "cuts":
      case "resets":
        for (let count = 0; count < 10; count++) {
          const links = [draw.pick(between([node], others))];
          const forMs = draw.between(10, 500);
          if (disturbance === "pauses") performFault(world, { kind: "pause", node, forMs });
          else {
            performFault(world, { kind: disturbance === "cuts" ? "cut" : "reset", links, forMs });
          }
          await driver.run(500);
        }
    }
  }

  /** Kills the leader while all syncs take `syncMs`. Another must be elected, and commit in its term. */
  async #elect(syncMs: number): Promise<void> {
    const driver = this.#driver;
    const { testbed } = driver;
    this.#throttle.set(this.#plan);
    await driver.converge();
    this.#throttle.set({ ...this.#plan, syncMs });
    await driver.run(this.#draw.below(3 * syncMs));
    const { id, term } = await driver.until("no-leader", "on slow disks", () => driver.leader);
    const computer = testbed.world.host(testbed.computerOf(id));
    computer.crash("kill", 1000);
    const lastIndex = Math.max(...driver.statuses.map(({ last }) => last.index));
    await driver.until(
      "no-leader",
      `syncs take ${syncMs} ms`,
      () => driver.statuses.find((status) => status.term > term && status.commitIndex > lastIndex),
      electionSyncsMax * syncMs,
    );
    this.#throttle.set(this.#plan);
    computer.start();
  }

  /** Measures each queue by the time that the bottleneck needs for it. */
  #checkQueues(): void {
    const [driver, plan] = [this.#driver, this.#plan];
    const { born, network } = driver.testbed.world;
    const check = (seconds: number, where: string): void => {
      if (1000 * seconds <= callTimeoutMs) return;
      const what = `${where} holds work for ${seconds.toFixed(1)} s`;
      const failure = driver.failure("queue-not-bounded", what);
      // A queue without any bound would hold several times as much by the end of a load.
      if (1000 * seconds > 2 * callTimeoutMs) throw failure;
      missBound(() => failure);
    };
    for (const from of born) {
      for (const to of born.filter((node) => node !== from)) {
        const bytes = network.queuedBytes({ from, to });
        check(bytes / rateOf(plan.linkBytesPerSecond), `the link from n${from} to n${to}`);
      }
    }
    for (const { id, last, appliedIndex } of driver.statuses) {
      check((last.index - appliedIndex) / servedRateOf(plan), `the log of node ${id}`);
    }
  }

  /** Waits until all members are current, and a write and a read have succeeded at every computer. */
  async #demandService(): Promise<void> {
    const driver = this.#driver;
    const { clients, testbed } = driver;
    await driver.converge();
    for (const node of testbed.world.born) {
      const write = (): AnyCall => clients.write({ nodes: [node], bytes: 0, inSessions: false });
      await this.#repeat("write-not-applied", node, write);
      await this.#repeat("read-not-answered", node, () => clients.read(node));
    }
  }

  /** Makes one call after the other, until one has succeeded. */
  async #repeat(
    stall: "write-not-applied" | "read-not-answered",
    node: NodeId,
    make: () => AnyCall,
  ): Promise<void> {
    let call = make();
    await this.#driver.until(stall, `at n${node}, without a load`, () => {
      if ("code" in call.ending) call = make();
      return "index" in call.ending || undefined;
    });
  }
}

/** The computers of the callers. `voters` begin with the leader. */
function sitesOf(
  episode: LoadEpisode,
  voters: readonly NodeId[],
  born: readonly NodeId[],
): readonly NodeId[] {
  if (episode.at === "all") return born;
  const outsiders = born.filter((node) => !voters.includes(node));
  if (episode.at === "outsider" && outsiders.length > 0) return outsiders;
  return [at(voters, episode.at === "leader" ? 0 : 1)];
}
