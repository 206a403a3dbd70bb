import { asError, at, type NodeId, quorum } from "@quorate/core";
import { between } from "../faults/partition.ts";
import { spareIdBase } from "../plan/plan.ts";
import { usPerMs } from "../ports/timeline.ts";
import { performFault } from "../world/perform-fault.ts";
import { type AnyCall, Clients } from "./clients.ts";
import { Driver } from "./driver.ts";
import { ActiveFault, type Injector } from "./injector.ts";
import { type MachineEpisode, machineFaults } from "./plan.ts";
import { graceMsOf, ProgressChecker } from "./progress-checker.ts";
import type { Testbed } from "./testbed.ts";

/** How long the clients need to fill so much of the log that it is compacted. */
const compactionMs = 12_000;

/** Takes a group through `episodes`. Throws what the checkers find. */
export async function playEpisodes(
  testbed: Testbed,
  injector: Injector,
  episodes: readonly MachineEpisode[],
): Promise<void> {
  const driver = new Driver(testbed, new Clients(testbed));
  for (const episode of episodes) await play(driver, injector, episode);
  await driver.converge();
}

async function play(driver: Driver, injector: Injector, episode: MachineEpisode): Promise<void> {
  const { testbed } = driver;
  await prepare(driver, episode);
  const leader = await driver.converge();
  const voters = driver.votersOf(leader);
  const victims = victimsOf(episode, voters, testbed.world.born);
  testbed.tell(`episode ${JSON.stringify(episode)} strikes ${victims.join(" ")}`);
  const fault = new ActiveFault(testbed.world, episode, victims, leader.last.index + 2);
  const checker = new ProgressChecker(driver, fault, voters);
  injector.fault = fault;
  for (const node of victims) injector.victims.add(node);
  driver.onStep = () => checker.look();

  const admission =
    episode.on === "joiner" ? new Admission(driver, at(victims, 0), at(voters, 0)) : undefined;
  if (admission === undefined) await provokeTransfer(driver, episode, voters);
  // A method that is seldom called meets its fault late, and the grace period begins only then.
  await driver.run(compactionMs, () => fault.struckAt.size === victims.length);
  await driver.run(graceMsOf(episode));
  await disturb(driver, fault);
  checker.check(await watch(driver, fault, voters));
  if (episode.fault === "restore-awaits") await admission?.demand(1);

  testbed.tell("the fault ends");
  injector.fault = undefined;
  driver.onStep = undefined;
  driver.mayLeaderReturn = true;
  // A host does not open a copy again whose state machine has failed.
  const isFatal = episode.fault === "apply-throws" || episode.fault === "restore-throws";
  if (episode.restarts === true || isFatal) for (const node of victims) kill(testbed, node);
  fault.release();
  await admission?.demand(3);
}

/** Waits for a sound group, and gives it the priority or the compacted log that the episode needs. */
async function prepare(driver: Driver, { on, isLeaderPreferred }: MachineEpisode): Promise<void> {
  const { testbed } = driver;
  const { id } = await driver.converge();
  if (isLeaderPreferred === true) {
    const replica = testbed.replicaOn(testbed.computerOf(id));
    request(testbed, replica?.members.change({ kind: "update", id, priority: 5 }));
  }
  await driver.run(1000);
  if (on !== "joiner") return;
  await driver.run(5 * compactionMs, () =>
    driver.statuses.every(({ firstIndex }) => firstIndex > 1),
  );
}

/** Follows a request of an operator, which the group may refuse. */
function request(testbed: Testbed, answer: Promise<unknown> | undefined): void {
  answer?.catch((error: unknown) => testbed.tell(`the operator is told: ${String(error)}`));
}

/** `voters` begin with the leader. */
function victimsOf(
  { on }: MachineEpisode,
  voters: readonly NodeId[],
  born: readonly NodeId[],
): readonly NodeId[] {
  switch (on) {
    case "leader":
      return voters.slice(0, 1);
    case "follower":
      return voters.slice(1, 2);
    case "minority":
      return voters.slice(0, voters.length - quorum(voters.length));
    case "all":
      return voters;
    case "joiner":
      return [Math.max(spareIdBase, ...born) + 1];
  }
}

/** Makes a follower need a snapshot, if nothing else would call the method that has the fault. */
async function provokeTransfer(
  driver: Driver,
  { fault }: MachineEpisode,
  [, follower]: readonly NodeId[],
): Promise<void> {
  const { method } = machineFaults[fault];
  if (follower === undefined || (method !== "pin" && method !== "restore")) return;
  await isolate(driver, follower, 2 * compactionMs);
}

/** Carries out the disturbance of the episode, and gives the group time to get over it. */
async function disturb(driver: Driver, { episode, victims: [victim] }: ActiveFault): Promise<void> {
  const { testbed, leader } = driver;
  const { disturbance } = episode;
  if (disturbance === undefined || leader === undefined || victim === undefined) return;
  const node = testbed.computerOf(leader.id);
  const member = leader.confState.voters.find((id) => testbed.computerOf(id) === victim);
  testbed.tell(`${disturbance} at n${node}`);
  if (disturbance === "kill-leader") kill(testbed, node);
  else if (disturbance === "isolate-leader") await isolate(driver, node, 4000);
  else request(testbed, testbed.replicaOn(node)?.transferLeadership(member));
  await driver.run(graceMsOf(episode));
}

/** Adds the writers of the episode for a while. Returns the calls to judge, once they have ended. */
async function watch(
  driver: Driver,
  { episode, struckAt }: ActiveFault,
  voters: readonly NodeId[],
): Promise<readonly AnyCall[]> {
  const { clients, testbed } = driver;
  testbed.tell("progress is checked from now on");
  const first = clients.calls.length;
  clients.setWriters(episode.writers ?? 0, voters);
  await driver.run(episode.watchMs ?? 16_000);
  clients.setWriters(0, voters);
  const calls = clients.calls.slice(first);
  await driver.untilEnded(calls);
  // The fault may have struck a victim only after the grace period had begun.
  const fromUs = Math.max(0, ...struckAt.values()) + graceMsOf(episode) * usPerMs;
  return calls.filter((call) => call.at >= fromUs);
}

function kill({ world }: Testbed, node: NodeId): void {
  performFault(world, { kind: "crash", node, how: "kill", survivePerMille: 0, downMs: 500 });
}

async function isolate(driver: Driver, node: NodeId, forMs: number): Promise<void> {
  const { world } = driver.testbed;
  const others = world.born.filter((other) => other !== node);
  performFault(world, { kind: "cut", links: between([node], others), forMs });
  await driver.run(forMs);
}

/** An operator who starts a new computer, and asks that it become a voter. */
class Admission {
  readonly #driver: Driver;
  readonly #joiner: NodeId;
  readonly #asked: NodeId;
  #end: "done" | Error | undefined;

  constructor(driver: Driver, joiner: NodeId, asked: NodeId) {
    this.#driver = driver;
    this.#joiner = joiner;
    this.#asked = asked;
    driver.testbed.world.host(joiner).start();
    this.#ask();
  }

  /** Requires the request to succeed within `attemptCount` attempts, of which the first has been made. */
  async demand(attemptCount: number): Promise<void> {
    const what = `node ${this.#joiner} is not added`;
    for (let attempt = 1; ; attempt++) {
      const end = await this.#driver.until("change-not-finished", what, () => this.#end);
      if (end === "done") return;
      if (attempt === attemptCount) {
        throw this.#driver.failure("change-not-finished", `${what}: ${end.message}`);
      }
      await this.#driver.converge();
      this.#ask();
    }
  }

  #ask(): void {
    this.#end = undefined;
    this.#driver.testbed.admit(this.#joiner, this.#asked).then(
      () => (this.#end = "done"),
      (error: unknown) => (this.#end = asError(error)),
    );
  }
}
