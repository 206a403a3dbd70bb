import { parseArgs, type ParseArgsConfig } from "node:util";
import type { NetworkPlan } from "./network/measure-network.ts";
import { networkWords } from "./network/rows.ts";
import { peerWords } from "./peers/peer-builds.ts";
import { type RedisPlan, redisRows } from "./redis/measure-redis.ts";
import { buildIn } from "./redis/systems.ts";
import { threadParts } from "./thread/measure-thread.ts";

/** What to measure, according to the command line. */
export interface Choice {
  readonly quick: boolean;
  readonly core: boolean;
  readonly whole: boolean;
  readonly releases: boolean;
  readonly failover: boolean;
  readonly server: boolean;
  readonly store: boolean;
  readonly locks: boolean;
  readonly jobs: boolean;
  readonly counts: boolean;
  readonly "catch-up": boolean;
  readonly growth: boolean;
  readonly typed: boolean;
  readonly forming: boolean;
  readonly backup: boolean;
  readonly arbiter: boolean;
  readonly thread: boolean;
  readonly skeleton: boolean;
  readonly large: boolean;
  readonly sqlite: boolean;
  readonly http: boolean;
  readonly hosts: boolean;
  readonly spread: boolean;
  readonly redis: boolean;
  readonly redisPlan: RedisPlan;
  /** Another checkout of Quorate. */
  readonly against?: string;
  /** The round trip of emulated links between the replicas of `whole`. */
  readonly roundTripMs: number | undefined;
  /** The peers to measure, the parts of `thread`, or the rows of `redis`. */
  readonly only: readonly string[];
  /** How long memory is observed. */
  readonly minutes: number;
  /** The directory, which determines the disk to measure. */
  readonly dir: string;
}

const options = {
  quick: { type: "boolean", default: false },
  core: { type: "boolean", default: false },
  whole: { type: "boolean", default: false },
  releases: { type: "boolean", default: false },
  failover: { type: "boolean", default: false },
  store: { type: "boolean", default: false },
  locks: { type: "boolean", default: false },
  jobs: { type: "boolean", default: false },
  counts: { type: "boolean", default: false },
  "catch-up": { type: "boolean", default: false },
  growth: { type: "boolean", default: false },
  typed: { type: "boolean", default: false },
  forming: { type: "boolean", default: false },
  arbiter: { type: "boolean", default: false },
  backup: { type: "boolean", default: false },
  thread: { type: "boolean", default: false },
  skeleton: { type: "boolean", default: false },
  large: { type: "boolean", default: false },
  "own-runtime": { type: "boolean", default: false },
  sqlite: { type: "boolean", default: false },
  http: { type: "boolean", default: false },
  hosts: { type: "boolean", default: false },
  spread: { type: "boolean", default: false },
  redis: { type: "boolean", default: false },
  seconds: { type: "string" },
  keys: { type: "string" },
  alone: { type: "boolean", default: false },
  against: { type: "string" },
  "round-trip": { type: "string" },
  minutes: { type: "string", default: "1" },
  peers: { type: "boolean", default: false },
  server: { type: "boolean", default: false },
  etcd: { type: "boolean", default: false },
  network: { type: "boolean", default: false },
  only: { type: "string" },
  charts: { type: "boolean", default: false },
  json: { type: "string", multiple: true, default: ["bench/results/latest.json"] },
  dir: { type: "string", default: "bench/results" },
  help: { type: "boolean", default: false },
} satisfies ParseArgsConfig["options"];

/** The values from the command line. */
export interface Values extends Omit<Choice, "minutes" | "only" | "redisPlan" | "roundTripMs"> {
  readonly "round-trip"?: string;
  readonly seconds?: string;
  readonly keys?: string;
  readonly alone: boolean;
  readonly only?: string;
  readonly peers: boolean;
  readonly etcd: boolean;
  readonly network: boolean;
  readonly minutes: string;
  readonly help: boolean;
  readonly charts: boolean;
  readonly json: readonly string[];
  readonly "own-runtime": boolean;
}

/** Parses the arguments of this process. Throws if an option is unknown. */
export function readCommandLine(): Values {
  return parseArgs({ options }).values;
}

/** Whether the engine takes turns with other systems, or with another checkout. */
export function isBeside({ peers, whole, "catch-up": catchUp, against }: Values): boolean {
  return peers || ((whole || catchUp) && against !== undefined);
}

/** Decides what to measure: by default, the core, the whole product, the releases, the counts and Redis. */
export function choiceOf(values: Values): Omit<Choice, "roundTripMs"> {
  const { core, whole, failover, server, counts, growth, typed, "catch-up": catchUp } = values;
  const { store, locks, jobs, forming, thread, skeleton, http, spread } = values;
  const isService =
    store || locks || jobs || values.backup || values.arbiter || forming || thread || http;
  const isAlone = [
    counts,
    growth,
    typed,
    skeleton,
    spread,
    values.sqlite,
    values.large,
    values.releases,
    values.redis,
    isService,
  ].includes(true);
  if (values.peers && isAlone) {
    throw new Error(
      "--peers is about --core, --whole, --failover, --server, --catch-up and --hosts alone",
    );
  }
  if (
    (whole || catchUp) &&
    values.against !== undefined &&
    (core || failover || values.hosts || values.peers || isAlone)
  ) {
    throw new Error("with --against, --whole and --catch-up take no other part");
  }
  if (server && !values.peers) throw new Error("--server needs --peers");
  const only = onlyOf(values);
  const isAll = !(core || whole || failover || server || catchUp || values.hosts || isAlone);
  return {
    ...values,
    core: isAll || core,
    whole: isAll || whole,
    releases: isAll || values.releases,
    failover: isAll || failover,
    server: isAll || server,
    only,
    counts: isAll || counts,
    redis: isAll || values.redis,
    redisPlan: redisPlanOf(values, isAll && !values.peers, only),
    minutes: positive("minutes", values.minutes),
  };
}

function redisPlanOf(values: Values, isDefaultRun: boolean, only: readonly string[]): RedisPlan {
  const { redis, seconds, keys, alone, against } = values;
  if (!redis && alone) throw new Error("--alone needs --redis");
  const comparable = [
    redis,
    values.arbiter,
    values.whole,
    values.large,
    values.releases,
    values["catch-up"],
  ];
  if (!comparable.includes(true) && against !== undefined) {
    throw new Error(
      "--against needs --redis, --arbiter, --whole, --large, --releases, --catch-up or --network",
    );
  }
  if (!redis && !isDefaultRun && (seconds ?? keys) !== undefined) {
    throw new Error("--seconds and --keys need --redis");
  }
  const keyCount = positive("keys", keys ?? (values.quick ? "10000" : "1000000"));
  if (!Number.isInteger(keyCount)) throw new Error(`--keys takes a whole number, not ${keyCount}`);
  return {
    only: redis ? only : redisRows,
    seconds: positive("seconds", seconds ?? (values.quick ? "0.5" : "4")),
    keyCount,
    redis:
      alone || against !== undefined ? undefined : (process.env["REDIS_BIN"] ?? "redis-server"),
    against: against === undefined ? undefined : buildIn(against),
  };
}

/** Decides what `--network` measures. */
export function networkPlanOf(values: Values): NetworkPlan {
  const { only, against, quick: isQuick } = values;
  refuseOtherParts(values, "network");
  return {
    only: only === undefined ? [] : someOf(networkWords.flat(), only),
    against: against === undefined ? undefined : buildIn(against),
    isQuick,
    minutes: positive("minutes", values.minutes),
  };
}

/** The milliseconds of `--round-trip`. Throws if a part is chosen that would ignore them. */
export function roundTripOf(values: Values): number | undefined {
  if (values["round-trip"] === undefined) return undefined;
  if (!values.whole || !isBeside(values)) {
    throw new Error("--round-trip needs --whole, with --peers or --against");
  }
  refuseOtherParts(values, "round-trip", "whole", "peers");
  return positive("round-trip", values["round-trip"]);
}

function refuseOtherParts(values: Values, option: string, ...allowed: readonly string[]): void {
  const own = new Set([option, ...allowed, "quick", "own-runtime"]);
  const other = Object.entries(values).find(([name, value]) => value === true && !own.has(name));
  if (other !== undefined) throw new Error(`--${option} does not go with --${other[0]}`);
}

function positive(option: string, text: string): number {
  const number = Number(text);
  if (number > 0 && Number.isFinite(number)) return number;
  throw new Error(`--${option} takes a number above 0, not ${text}`);
}

/** The peers, the parts or the rows that `--only` names: by default, all. */
function onlyOf({ only, peers, thread, redis }: Values): readonly string[] {
  const words =
    thread || redis ? [...(thread ? threadParts : []), ...(redis ? redisRows : [])] : peerWords;
  if (only === undefined) return words;
  if (!peers && !thread && !redis) {
    throw new Error("--only needs --peers, --thread, --redis or --network");
  }
  return someOf(words, only);
}

function someOf(words: readonly string[], only: string): readonly string[] {
  const chosen = only.split(",");
  const unknown = chosen.find((word) => !words.includes(word));
  if (unknown === undefined) return chosen;
  throw new Error(`--only takes some of ${words.join(",")}, not "${unknown}"`);
}
