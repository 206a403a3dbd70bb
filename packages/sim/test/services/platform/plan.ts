import {
  flag,
  integerFrom,
  listOf,
  objectOf,
  objectWith,
  oneOf,
  optional,
  type Shape,
  text,
  whole,
} from "@quorate/wire";
import type { FormingOptions } from "@quorate/runtime";
import { Draw } from "../../../src/engine/draw.ts";
import { platformDefaultsFor } from "../../../src/whole/plan/defaults.ts";
import {
  backupEpisodes,
  commonEpisodesOf,
  type EpisodeName,
  episodeNamesOf,
  formingEpisodes,
  groupEpisodes,
  type Membership,
  misleadingEpisodes,
  mistakeEpisodes,
  rudeEpisodes,
  threadEpisodes,
  troubledDeployEpisodes,
} from "./episode-names.ts";

/** How badly the name of a service is kept. */
export interface DnsPlan {
  /** The longest that an address takes to appear, and to disappear, in milliseconds. */
  readonly lagMs: number;
  /** How many addresses an answer has at most. */
  readonly answerCountMax: number;
  /** How often a query fails. */
  readonly failurePerMille: number;
}

/** A job that every instance schedules. Its expression is a period, three times as long in version 2. */
export interface JobPlan {
  readonly name: string;
  readonly periodMs: number;
  readonly runMs: number;
  readonly failurePerMille: number;
  readonly retries: number;
  readonly lateMsMax: number;
  readonly ttlMs: number;
  /** Without `onError`, the platform hears of trouble. */
  readonly hasOnError: boolean;
}

/** A service, and what happens to it. Replicas, locks and leaders have their default options. */
export interface PlatformPlan {
  /** Decides the details of the episodes. */
  readonly seed: number;
  readonly membership: Membership;
  /** How many members start. */
  readonly instanceCount: number;
  /** How many processes use a group with fixed members from machines of their own. */
  readonly clientCount: number;
  /** Whether all members run on one machine. */
  readonly sharesMachine: boolean;
  /** Whether a process can tell that another one of its machine is gone. */
  readonly hasProcesses: boolean;
  /** Whether members know the boot of their machine, and its monotonic clock. */
  readonly hasUptime: boolean;
  /** By how much the time of day of a machine may be wrong, in milliseconds. */
  readonly skewMs: number;
  readonly dns: DnsPlan;
  /** Whether the address of a process that has ended goes to the next one. */
  readonly recyclesAddresses: boolean;
  /** Whether such an address is silent until then, and does not refuse connections. */
  readonly hasSilentAddresses: boolean;
  readonly zoneCount: number;
  /** How long a packet travels, in microseconds. */
  readonly delayUs: number;
  /** The longest that a disk takes to write or to sync, in microseconds. */
  readonly diskUsMax: number;
  /** How long a question between instances keeps both busy, which is long if they lack processor time. */
  readonly questionMs: number;
  /** The election timeout is always the default of a second. Longer ticks only save events. */
  readonly tickMs: 100 | 200;
  readonly snapshotEveryCount: number;
  /** With `backupIntervalMs`, the group has a backup target. */
  readonly options: FormingOptions;
  /** Whether the application closes its store at SIGTERM. Otherwise it has no handler for that signal. */
  readonly drains: boolean;
  /** Whether each member runs on a thread of its own, behind a link, or on the application's. */
  readonly hasThread: boolean;
  /** How many of the processes with such a thread exit at once when they are stopped, and close nothing. */
  readonly exitPerMille: number;
  /** Whether each process writes a new key every few seconds. */
  readonly writesKeys: boolean;
  /** Whether all processes update one list, call one rate limit, and keep a mirror of both. */
  readonly sharesState: boolean;
  /** Whether all processes call rate limits with a tolerance, for the same visitors. */
  readonly hasVisitors: boolean;
  readonly jobs: readonly JobPlan[];
  /** For how long the task of the leader blocks its event loop when it begins; undefined for no task. */
  readonly taskBlockMs: number | undefined;
  readonly takesLocks: boolean;
  /** Each process holds a lease of each of these times to live. */
  readonly leaseTtlsMs: readonly number[];
  /** Each process puts a key with this time to live when it starts; undefined for none. */
  readonly keyTtlMs: number | undefined;
  /** Whether the first members start at different times, and may crash at once. */
  readonly startsRoughly: boolean;
  /** Whether the service is left alone after each episode, or the next begins soon after it has healed. */
  readonly rests: boolean;
  readonly episodes: readonly EpisodeName[];
  /** Whether somebody runs, pauses and resumes the jobs meanwhile. */
  readonly hasOperator: boolean;
}

/** The time between two slots of a job in a version of the service. */
export function periodOf({ periodMs }: JobPlan, version: number): number {
  return version === 1 ? periodMs : 3 * periodMs;
}

/** Whether a member that stops remains a voter, because it will be back with its directory. */
export function keepsVotes({ membership, options }: PlatformPlan): boolean {
  return membership === "fixed" || options.dataDirLasts === true;
}

/** Whether the service has a backup target. */
export function hasTarget({ options }: PlatformPlan): boolean {
  return options.backupIntervalMs !== undefined;
}

/** Whether the backup target decides who carries on after the loss of a majority. */
export function hasArbiter(plan: PlatformPlan): boolean {
  return hasTarget(plan) && !keepsVotes(plan) && plan.options.onLoss === "auto";
}

/** A platform that does nothing wrong, for three members whose application does nothing. */
export function calmPlatformPlan(membership: Membership): PlatformPlan {
  return {
    seed: 1,
    membership,
    instanceCount: 3,
    clientCount: 0,
    sharesMachine: false,
    hasProcesses: false,
    hasUptime: false,
    skewMs: 0,
    dns: { lagMs: 0, answerCountMax: 100, failurePerMille: 0 },
    recyclesAddresses: false,
    hasSilentAddresses: false,
    zoneCount: 1,
    delayUs: 500,
    diskUsMax: 2000,
    questionMs: 0,
    tickMs: 100,
    snapshotEveryCount: 100_000,
    options: {},
    drains: true,
    hasThread: false,
    exitPerMille: 0,
    writesKeys: false,
    sharesState: false,
    hasVisitors: false,
    jobs: [],
    taskBlockMs: undefined,
    takesLocks: false,
    leaseTtlsMs: [],
    keyTtlMs: undefined,
    startsRoughly: false,
    rests: true,
    episodes: [],
    hasOperator: false,
  };
}

/** Checks the plan of a scenario. */
export function platformPlanShape(membership: Membership): Shape<PlatformPlan> {
  const positive = integerFrom(1);
  const isFixed = membership === "fixed";
  return objectOf<PlatformPlan>({
    seed: whole,
    membership: oneOf(membership),
    instanceCount: isFixed ? oneOf(1, 2, 3, 5) : oneOf(1, 2, 3, 4, 5, 6, 7, 8),
    clientCount: isFixed ? oneOf(0, 1, 2) : oneOf(0),
    sharesMachine: flag,
    hasProcesses: flag,
    hasUptime: flag,
    skewMs: whole,
    dns: objectOf<DnsPlan>({ lagMs: whole, answerCountMax: whole, failurePerMille: whole }),
    recyclesAddresses: flag,
    hasSilentAddresses: flag,
    zoneCount: positive,
    delayUs: positive,
    diskUsMax: positive,
    questionMs: whole,
    tickMs: oneOf(100, 200),
    snapshotEveryCount: positive,
    options: objectWith<FormingOptions>({
      expect: optional(positive),
      dataDirLasts: optional(flag),
      onLoss: optional(oneOf("stop", "auto", "continue")),
      lossWaitMs: optional(whole),
      backupIntervalMs: optional(integerFrom(1000)),
    }),
    drains: flag,
    hasThread: flag,
    exitPerMille: whole,
    writesKeys: flag,
    sharesState: flag,
    hasVisitors: flag,
    jobs: listOf(
      objectOf<JobPlan>({
        name: text,
        periodMs: positive,
        runMs: whole,
        failurePerMille: whole,
        retries: whole,
        lateMsMax: whole,
        ttlMs: positive,
        hasOnError: flag,
      }),
    ),
    taskBlockMs: optional(whole),
    takesLocks: flag,
    leaseTtlsMs: listOf(positive),
    keyTtlMs: optional(positive),
    startsRoughly: flag,
    rests: flag,
    episodes: listOf(oneOf(...episodeNamesOf(membership))),
    hasOperator: flag,
  });
}

/** Draws the plan of a seed. Each plan leaves much out, so that one kind of fault does not hide another. */
export function drawPlatformPlan(seed: number, membership: Membership): PlatformPlan {
  const isFixed = membership === "fixed";
  const draw = new Draw(seed, isFixed ? 40 : 50);
  const names = [
    ...commonEpisodesOf(membership),
    ...(isFixed ? [] : [...groupEpisodes, ...formingEpisodes]),
  ];
  const episodes = draw.some(names, draw.between(1, 3));
  const rude = new Draw(seed, 54);
  if (!isFixed && rude.chance(500)) {
    episodes.splice(rude.between(0, episodes.length), 0, rude.pick(rudeEpisodes));
  }
  const needsReport = episodes.includes("joint-stop") || episodes.includes("restarts-before-slot");
  const jobs: JobPlan[] = [];
  if (draw.chance(600)) jobs.push(drawFrequentJob(draw));
  if (needsReport || draw.chance(200)) jobs.push(drawRareJob(draw, episodes));
  const plan = {
    ...calmPlatformPlan(membership),
    ...(isFixed ? drawFixedGroup(draw) : drawFormingGroup(draw)),
    seed,
    sharesMachine: draw.chance(400),
    hasProcesses: draw.chance(650),
    hasUptime: draw.chance(650),
    skewMs: draw.pick([0, 100]),
    hasSilentAddresses: draw.chance(500),
    delayUs: draw.pick([100, 500, 5000]),
    diskUsMax: draw.pick([200, 2000, 20_000]),
    snapshotEveryCount: draw.pick([20, 200, 100_000]),
    writesKeys: draw.chance(isFixed ? 300 : 800),
    jobs,
    taskBlockMs: draw.pick([undefined, 0, 0, 1000]),
    takesLocks: draw.chance(400),
    leaseTtlsMs: [4000, 60_000].filter(() => draw.chance(600)),
    keyTtlMs: draw.pick([undefined, 5000, 30_000, 60_000]),
    startsRoughly: draw.chance(isFixed ? 300 : 900),
    rests: draw.chance(isFixed ? 800 : 500),
    episodes,
    hasOperator: draw.chance(300),
    sharesState: draw.chance(300),
    hasVisitors: seed % 16 === 11,
    ...drawThreads(new Draw(seed, isFixed ? 43 : 53), episodes),
  };
  if (isFixed) return { ...plan, ...platformDefaultsFor(plan) };
  const misled = withMisleading(new Draw(seed, 60), withBackups(new Draw(seed, 58), plan));
  // Most groups may continue by themselves, which is the harder case for safety.
  const chosen: PlatformPlan = { ...misled, options: { onLoss: "auto", ...misled.options } };
  const mistaken = withMistake(new Draw(seed, 61), { ...chosen, ...platformDefaultsFor(chosen) });
  return withTroubledDeploy(new Draw(seed, 71), mistaken);
}

/** Ends some of the plans that have an arbiter with a deploy that goes wrong. */
function withTroubledDeploy(draw: Draw, plan: PlatformPlan): PlatformPlan {
  if (!hasArbiter(plan) || draw.chance(500)) return plan;
  return { ...plan, episodes: [...plan.episodes, draw.pick(troubledDeployEpisodes)] };
}

/** Adds a person's mistake to half of the plans that have a backup target. */
function withMistake(draw: Draw, plan: PlatformPlan): PlatformPlan {
  if (!hasTarget(plan) || draw.chance(500)) return plan;
  const place = draw.between(0, plan.episodes.length);
  return { ...plan, episodes: plan.episodes.toSpliced(place, 0, draw.pick(mistakeEpisodes)) };
}

/** Replaces an episode of some plans by misleading ones, and gives most of those plans a backup target. */
function withMisleading(draw: Draw, plan: PlatformPlan): PlatformPlan {
  if (draw.chance(550) || plan.episodes.includes("second-set")) return plan;
  const added = draw.some(misleadingEpisodes, draw.between(1, 2));
  const episodes = plan.episodes.toSpliced(draw.below(plan.episodes.length), 1, ...added);
  const options: FormingOptions = {
    ...(draw.chance(850) && { backupIntervalMs: draw.pick([2000, 10_000, 60_000]) }),
    ...(draw.chance(120) && { onLoss: "stop" }),
    ...(draw.chance(400) && { lossWaitMs: 20_000 }),
    ...plan.options,
  };
  return { ...plan, options, episodes };
}

/** Gives some plans a backup target, and most of those an episode for it. */
function withBackups(draw: Draw, plan: PlatformPlan): PlatformPlan {
  // The target keeps a second set of instances from founding a group.
  if (draw.chance(750) || plan.episodes.includes("second-set")) return plan;
  const episodes = [...plan.episodes];
  if (draw.chance(800)) {
    episodes.splice(draw.between(0, episodes.length), 0, draw.pick(backupEpisodes));
  }
  const options = { ...plan.options, backupIntervalMs: draw.pick([2000, 10_000, 60_000]) };
  return { ...plan, options, episodes };
}

/** Gives most plans threads, and half of those an episode for them among the `others`. */
function drawThreads(draw: Draw, others: readonly EpisodeName[]): Partial<PlatformPlan> {
  if (draw.chance(250)) return {};
  const episodes = [...others];
  if (draw.chance(500)) {
    episodes.splice(draw.between(0, others.length), 0, draw.pick(threadEpisodes));
  }
  return { hasThread: true, exitPerMille: draw.pick([0, 500, 1000]), episodes };
}

function drawFixedGroup(draw: Draw): Partial<PlatformPlan> {
  const instanceCount = draw.pick([1, 3, 3, 3, 3, 3, 3, 5]);
  return { instanceCount, clientCount: draw.pick(instanceCount === 1 ? [0, 2] : [0, 0, 1]) };
}

function drawFormingGroup(draw: Draw): Partial<PlatformPlan> {
  return {
    instanceCount: draw.pick([3, 3, 3, 4, 5, 6]),
    dns: {
      lagMs: draw.pick([0, 1000, 5000]),
      answerCountMax: draw.pick([4, 8, 100]),
      failurePerMille: draw.pick([0, 0, 200]),
    },
    recyclesAddresses: draw.chance(500),
    zoneCount: draw.pick([1, 1, 3]),
    questionMs: draw.chance(150) ? draw.pick([30, 150]) : 0,
    tickMs: draw.pick([100, 200] as const),
    drains: draw.chance(500),
    options: {
      ...(draw.chance(200) && { dataDirLasts: true }),
      ...(draw.chance(250) && { onLoss: "continue", lossWaitMs: 20_000 }),
    },
  };
}

function drawFrequentJob(draw: Draw): JobPlan {
  return {
    name: "poll",
    periodMs: 1000,
    runMs: draw.pick([1, 200, 700]),
    failurePerMille: 0,
    retries: 0,
    lateMsMax: draw.pick([3000, 10_000, 60_000]),
    ttlMs: 10_000,
    hasOnError: draw.chance(500),
  };
}

function drawRareJob(draw: Draw, episodes: readonly EpisodeName[]): JobPlan {
  const isLong = episodes.includes("joint-stop");
  return {
    name: "report",
    periodMs: isLong ? 30_000 : 20_000,
    runMs: isLong ? 15_000 : 500,
    failurePerMille: isLong ? 0 : draw.pick([0, 300]),
    retries: draw.below(2),
    lateMsMax: 15_000,
    ttlMs: episodes.includes("restarts-before-slot") ? 120_000 : draw.pick([10_000, 60_000]),
    hasOnError: draw.chance(500),
  };
}
