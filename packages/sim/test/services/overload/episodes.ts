import { at, type NodeId, quorum } from "@quorate/core";
import { Draw } from "../../../src/engine/draw.ts";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import type { AnyCall } from "../../../src/whole/state-machines/clients.ts";
import { Driver } from "../../../src/whole/state-machines/driver.ts";
import type { Injector } from "../../../src/whole/state-machines/injector.ts";
import type { Testbed } from "../../../src/whole/state-machines/testbed.ts";
import { performFault } from "../../../src/whole/world/perform-fault.ts";
import { callCountOf, calmCapacityOf, capacityOf, largeBytesOf } from "./capacity.ts";
import { LoadChecker, overloadMs } from "./checker.ts";
import { Load, type Writers } from "./load.ts";
import type { LoadEpisode, OverloadPlan, Speeds } from "./plan.ts";
import { Throttle } from "./throttle.ts";

/** How long a load below the capacity lasts, and how long it lasts before something turns slow. */
const steadyMs = 10_000;
const preludeMs = 4000;

/** How soon after a load calls must be as fast as before it. */
const recoveryMs = 5000;

/** A slow host rightly hands over the other groups that it leads. They are offered back after this time. */
const offerBackMs = 600_000;

/** The value to which a round trip, a sync or a call of `apply` rises, and with it the base latency. */
const risenMs = 300;

/** Takes a group through the episodes of a plan. */
export class LoadEpisodes {
  readonly #plan: OverloadPlan;
  readonly #driver: Driver<Load>;
  readonly #throttle: Throttle;
  readonly #draw: Draw;

  constructor(testbed: Testbed<KvQuery>, injector: Injector, plan: OverloadPlan) {
    this.#plan = plan;
    this.#driver = new Driver(testbed, new Load(testbed, plan.seed));
    this.#throttle = new Throttle(testbed.world);
    this.#draw = new Draw(plan.seed, 97);
    injector.fault = this.#throttle;
  }

  /** Throws what the checkers find. */
  async play(): Promise<void> {
    this.#throttle.set(this.#plan);
    for (const episode of this.#plan.episodes) await this.#play(episode);
    await this.#driver.converge();
  }

  async #play(episode: LoadEpisode): Promise<void> {
    const driver = this.#driver;
    const { testbed } = driver;
    const { load, disturbance, inSessions = false } = episode;
    await this.#untilCalm();
    const before = await this.#probe();
    const voters = driver.votersOf(await driver.converge());
    const slow = load === "slow-minority" ? voters.slice(quorum(voters.length)) : [];
    const sound = testbed.world.born.filter((node) => !slow.includes(node));
    const nodes = sitesOf(episode, voters, sound);
    if (inSessions) await this.#openSessions(nodes);

    testbed.tell(
      `episode ${JSON.stringify(episode)} at ${nodes.join(" ")}, led by ${at(voters, 0)}`,
    );
    testbed.world.coverage.count(load);
    const checker = new LoadChecker(driver, this.#plan, episode, sound);
    driver.onStep = () => checker.look();
    const writers = { nodes, inSessions, bytes: this.#plan.commandBytes };
    if (load === "overload") await this.#overload(episode, writers, voters);
    else if (load === "slow-minority") await this.#slowDown(slow, episode, writers, checker);
    else await this.#serve(episode, writers);
    const endMs = driver.nowMs;
    testbed.tell("the load ends");
    await driver.untilEnded(driver.clients.calls);
    driver.onStep = undefined;
    checker.check();

    this.#throttle.set(this.#plan);
    if (disturbance !== undefined) driver.mayLeaderReturn = true;
    // A member that is far behind needs its time to catch up, however the group behaves.
    if (disturbance !== undefined || slow.length > 0) {
      await this.#untilCalm(slow.length > 0 ? offerBackMs : 0);
      await driver.run(recoveryMs);
    } else await driver.run(endMs + recoveryMs - driver.nowMs);
    checker.checkSpeed("slow-after-load", before, await this.#probe());
    checker.checkDrained();
  }

  async #overload(
    { factor, disturbance, isLeaderDiskFast }: LoadEpisode,
    writers: Writers,
    voters: readonly NodeId[],
  ): Promise<void> {
    const driver = this.#driver;
    const endMs = driver.nowMs + overloadMs;
    if (isLeaderDiskFast === true) {
      this.#throttle.set({ ...this.#plan, diskBytesPerSecond: 0 }, voters.slice(0, 1));
    }
    driver.clients.offer(writers, factor * capacityOf(this.#plan), overloadMs);
    if (disturbance !== undefined) {
      await driver.run(this.#draw.below(overloadMs / 2));
      driver.testbed.tell(disturbance);
      await this.#disturb(disturbance, voters);
    }
    await driver.run(endMs - driver.nowMs);
  }

  /** Puts a load on the group of which every call must succeed. */
  async #serve(episode: LoadEpisode, writers: Writers): Promise<void> {
    const [driver, plan] = [this.#driver, this.#plan];
    const { clients } = driver;
    const { load, factor, rises } = episode;
    if (load === "large-command") clients.write({ ...writers, bytes: largeBytesOf(plan, episode) });
    else if (load === "burst") {
      for (let count = callCountOf(plan, episode); count > 0; count--) clients.write(writers);
    } else if (load === "waiting-callers") {
      clients.repeat(writers, callCountOf(plan, episode), steadyMs);
      await driver.run(steadyMs);
    } else {
      const later = rises === undefined ? plan : { ...plan, [rises]: risenMs };
      clients.offer(writers, factor * calmCapacityOf(later), preludeMs + steadyMs);
      await driver.run(preludeMs);
      this.#throttle.set(later);
      await driver.run(steadyMs);
    }
  }

  /** Slows the computers `slow` down under a light load, which must go on as fast as before. */
  async #slowDown(
    slow: readonly NodeId[],
    { factor }: LoadEpisode,
    writers: Writers,
    checker: LoadChecker,
  ): Promise<void> {
    const driver = this.#driver;
    const { clients } = driver;
    const writesOfLoad = async (): Promise<readonly AnyCall[]> => {
      const first = clients.calls.length;
      clients.offer(writers, factor * calmCapacityOf(this.#plan), steadyMs);
      await driver.run(steadyMs);
      return clients.calls.slice(first).filter(({ call }) => call.kind === "write");
    };
    const before = await writesOfLoad();
    driver.testbed.tell(`slow from now on: ${slow.join(" ")}`);
    this.#throttle.set(tenthOf(this.#plan), slow);
    const writes = await writesOfLoad();
    await driver.untilEnded(writes);
    checker.checkSpeed("slowed-by-minority", before, writes);
  }

  async #disturb(
    disturbance: NonNullable<LoadEpisode["disturbance"]>,
    voters: readonly NodeId[],
  ): Promise<void> {
    const [driver, draw] = [this.#driver, this.#draw];
    const { world } = driver.testbed;
    const down = { node: at(voters, 0), downMs: draw.pick([200, 3000]), survivePerMille: 500 };
    switch (disturbance) {
      case "kill-leader":
        performFault(world, { kind: "crash", how: "kill", ...down });
        break;
      case "restart-leader":
        performFault(world, { kind: "close", ...down });
        break;
      case "power-loss":
        for (const node of draw.some(voters, draw.between(1, voters.length))) {
          performFault(world, { kind: "crash", how: "power", ...down, node });
        }
        break;
      case "loss":
      case "resets":
        for (let count = 0; count < 10; count++) {
          const links = between(voters.slice(0, 1), [draw.pick(voters.slice(1))]);
          const kind = disturbance === "loss" ? "cut" : "reset";
          performFault(world, { kind, links: [draw.pick(links)], forMs: draw.between(10, 500) });
          await driver.run(500);
        }
    }
  }

  /** Waits until all members are current, and no leadership is still to be returned to its host. */
  async #untilCalm(extraMs = 0): Promise<void> {
    const driver = this.#driver;
    await driver.converge();
    await driver.until(
      "not-placed",
      "without load",
      () => driver.testbed.isPlaced() || undefined,
      extraMs,
    );
    await driver.converge();
  }

  /** Makes small writes at the computers in turn for 2 s. Returns these and the reads of that time. */
  async #probe(): Promise<readonly AnyCall[]> {
    const driver = this.#driver;
    const { clients, testbed } = driver;
    const first = clients.calls.length;
    for (let count = 0; count < 10; count++) {
      clients.write({ nodes: testbed.world.born, bytes: 0, inSessions: false });
      await driver.run(200);
    }
    const calls = clients.calls.slice(first);
    await driver.untilEnded(calls);
    return calls;
  }

  async #openSessions(nodes: readonly NodeId[]): Promise<void> {
    const driver = this.#driver;
    const opened = Promise.all(nodes.map((node) => driver.clients.openSession(node)));
    await driver.untilDone("a session is not opened", opened);
  }
}

/** The computers of the callers. `voters` begin with the leader. */
function sitesOf(
  episode: LoadEpisode,
  voters: readonly NodeId[],
  sound: readonly NodeId[],
): readonly NodeId[] {
  if (episode.at === "all") return sound;
  const outsiders = sound.filter((node) => !voters.includes(node));
  if (episode.at === "outsider" && outsiders.length > 0) return outsiders;
  return [at(voters, episode.at === "leader" ? 0 : 1)];
}

/** `speeds` with a bottleneck that is ten times as slow. */
function tenthOf(speeds: Speeds): Speeds {
  return {
    ...speeds,
    linkBytesPerSecond: speeds.linkBytesPerSecond / 10,
    diskBytesPerSecond: speeds.diskBytesPerSecond / 10,
    applyCallMs: speeds.applyCallMs * 10,
    applyCommandMs: speeds.applyCommandMs * 10,
  };
}
