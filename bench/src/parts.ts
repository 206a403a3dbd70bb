import { measureCatchUp } from "./catch-up/measure-catch-up.ts";
import { measureCounts } from "./counts/count-figures.ts";
import { measureElections } from "./elections.ts";
import { measureEtcd } from "./etcd/measure-etcd.ts";
import { measureFailover } from "./failover.ts";
import type { Figure } from "./figure.ts";
import { measureFootprint } from "./footprint/measure-footprint.ts";
import { measureHosts } from "./hosts/measure-hosts.ts";
import { measureSpread } from "./hosts/measure-spread.ts";
import { measureLarge } from "./large/measure-large.ts";
import { measureMessages } from "./messages.ts";
import { measureNetwork } from "./network/measure-network.ts";
import { networkWords } from "./network/rows.ts";
import { measureCorePeers } from "./peers/core-peers.ts";
import type { PeerFigures } from "./peers/peer-figures.ts";
import { measureWholePeers } from "./peers/whole-peers.ts";
import { log } from "./progress.ts";
import { measureRedis, redisRows } from "./redis/measure-redis.ts";
import type { Build } from "./redis/systems.ts";
import { measureEngine } from "./releases/engine.ts";
import { measureSqlite } from "./sqlite/measure-sqlite.ts";
import { measureThread } from "./thread/measure-thread.ts";
import { measureConnect } from "./typed/measure-connect.ts";
import { measureLive } from "./typed/measure-live.ts";
import { paceOf } from "./typed/turns.ts";
import { measureTypedState } from "./typed-state.ts";
import { type Effort, measureWhole } from "./whole-figures.ts";

/** What the command line tells the parts. */
export interface Settings {
  readonly isQuick: boolean;
  readonly isAlone: boolean;
  readonly isAdaptive: boolean;
  readonly only: readonly string[] | undefined;
  /** The path of another checkout. */
  readonly checkout: string | undefined;
  /** The build in that checkout. */
  readonly against: Build | undefined;
  readonly roundTripMs: number | undefined;
  readonly seconds: number | undefined;
  readonly minutes: number | undefined;
  readonly keyCount: number | undefined;
}

/** A flag that chooses what the program does. */
export interface Mode {
  readonly about: string;
  /** The options that apply to it, besides those that apply to all. */
  readonly takes?: readonly string[];
  /** The words that it takes in `--only`. */
  readonly words?: readonly string[];
}

/** A mode that measures, with its files in `dir`. */
export interface Part extends Mode {
  readonly measure: (dir: string, settings: Settings) => Promise<readonly Figure[] | PeerFigures>;
}

function effortOf({ isQuick }: Settings): Effort {
  return isQuick
    ? {
        rounds: 2,
        secondsPerLoad: 0.3,
        warmUpSecondsMax: 0.3,
        loneWrites: 100,
        snapshotBytes: 2 ** 26,
      }
    : {
        rounds: 5,
        secondsPerLoad: 1.5,
        warmUpSecondsMax: 15,
        loneWrites: 500,
        snapshotBytes: 2 ** 30,
      };
}

/** The parts that run if none is named. */
export const usualParts: readonly string[] = [
  "elections",
  "whole",
  "catch-up",
  "counts",
  "releases",
  "footprint",
];

/** All parts, by their flags. */
export const parts: Readonly<Record<string, Part>> = {
  elections: {
    about: "simulated elections of 3, 5 and 7 voters",
    measure: async (_, { isQuick }) => measureElections(isQuick ? 200 : 3000),
  },
  failover: {
    about: "how long a group cannot write after it has lost its leader",
    measure: (dir, settings) => measureFailover(dir, effortOf(settings).rounds),
  },
  whole: {
    about: "the latency and the rate of writes with 3, 5 and 7 voters",
    measure: (dir, settings) => measureWhole(dir, effortOf(settings)),
  },
  "catch-up": {
    about: "a follower that lacks entries or a snapshot",
    takes: ["against"],
    measure: (dir, settings) => measureCatchUp(dir, effortOf(settings), settings.checkout),
  },
  counts: {
    about: "messages, syncs and system calls for each entry",
    measure: async (dir, settings) => [
      ...measureMessages(),
      ...(await measureCounts(dir, effortOf(settings).rounds)),
    ],
  },
  peers: {
    about: "three replicas beside openraft, hashicorp/raft and dragonboat",
    takes: ["against", "round-trip"],
    measure: (dir, settings) =>
      measureWholePeers(dir, effortOf(settings), settings.checkout, settings.roundTripMs),
  },
  core: {
    about: "the core beside etcd/raft and raft-rs",
    measure: (_, settings) =>
      measureCorePeers(effortOf(settings).rounds, settings.isQuick ? 0.2 : 0.5),
  },
  releases: {
    about: "three replicas beside earlier releases",
    takes: ["against"],
    measure: (dir, { against, isQuick }) => measureEngine(dir, against, isQuick),
  },
  footprint: {
    about: "the memory, the threads and the start of an application with a store, beside releases",
    measure: (dir, { isQuick }) => measureFootprint(dir, isQuick),
  },
  large: {
    about: "commands of 4 KiB with and without keepsCommands: false, beside the last release",
    takes: ["against"],
    measure: (dir, { isQuick, against }) => measureLarge(dir, isQuick, against),
  },
  redis: {
    about: "an application's calls beside Redis, which is in REDIS_BIN or on the PATH",
    takes: ["against", "alone", "adaptive", "seconds", "keys", "only"],
    words: redisRows,
    measure: (dir, { isQuick, isAlone, isAdaptive, against, only, seconds, keyCount }) =>
      measureRedis(dir, {
        only: only ?? redisRows,
        seconds: seconds ?? (isQuick ? 0.2 : 1.5),
        keyCount: keyCount ?? (isQuick ? 10_000 : 1_000_000),
        redis: isAlone || against ? undefined : (process.env["REDIS_BIN"] ?? "redis-server"),
        against,
        isAdaptive,
      }),
  },
  thread: {
    about: "the store on its own thread, beside the store on the caller's",
    measure: (dir, { isQuick }) => measureThread(dir, isQuick),
  },
  etcd: {
    about: "quorate etcd beside etcd, under etcd's Go client",
    measure: (dir, { isQuick }) => measureEtcd(dir, isQuick, log),
  },
  network: {
    about: "overload, slow leaders, zones and regions, on emulated links and disks",
    takes: ["against", "minutes", "only"],
    words: networkWords.flat(),
    measure: (dir, { isQuick, against, only = [], minutes = 1 }) =>
      measureNetwork(dir, { isQuick, against, only, minutes }),
  },
  hosts: {
    about: "1,000 groups on three hosts",
    measure: (dir, { isQuick }) => measureHosts(dir, isQuick),
  },
  spread: {
    about: "the work of each of up to 81 hosts, counted in the simulator",
    measure: (dir, { isQuick }) => measureSpread(dir, isQuick),
  },
  typed: {
    about: "commands and snapshots of typed state with 1,000,000 keys",
    measure: (_, { isQuick }) => measureTypedState(isQuick ? 10_000 : 1_000_000),
  },
  connect: {
    about: "the client of typed state, beside the store's client",
    takes: ["seconds"],
    measure: (dir, { isQuick, seconds }) => measureConnect(dir, paceOf(isQuick, seconds)),
  },
  live: {
    about: "writes to typed state with and without 1,000 watchers",
    takes: ["seconds"],
    measure: (dir, { isQuick, seconds }) => measureLive(dir, paceOf(isQuick, seconds)),
  },
  sqlite: {
    about: "typed state in SQLite, beside dqlite and one SQLite without replicas",
    takes: ["seconds"],
    measure: (dir, { isQuick, seconds }) => measureSqlite(dir, paceOf(isQuick, seconds)),
  },
};
