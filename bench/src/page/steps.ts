import { etcdPeers } from "../etcd/measure-etcd.ts";
import { corePeers } from "../peers/core-peers.ts";
import type { Peer } from "../peers/peer-builds.ts";
import { hashicorp, wholePeers } from "../peers/whole-peers.ts";
import { rows } from "../redis/rows.ts";

/** One command line of the benchmark. */
export interface Step {
  readonly args: string;
  /** About how long it takes on two idle cores. */
  readonly minutes: number;
  readonly peers?: readonly Peer[];
}

/** The steps that measure what the pages show, by their words for `--only`. */
export const steps: Readonly<Record<string, Step>> = {
  peers: { args: "--peers", minutes: 5.5, peers: wholePeers },
  core: { args: "--core", minutes: 1.2, peers: corePeers },
  voters: { args: "--elections --whole --counts", minutes: 2 },
  failover: { args: "--failover", minutes: 2, peers: [hashicorp] },
  "catch-up": { args: "--catch-up", minutes: 2, peers: [hashicorp] },
  redis: { args: `--redis --only ${Object.keys(rows).join(",")}`, minutes: 5.7 },
  requests: { args: "--redis --only full,light,six,pages", minutes: 8.3 },
  thread: { args: "--thread", minutes: 1.1 },
  etcd: { args: "--etcd", minutes: 2.3, peers: etcdPeers },
  overload: {
    args: "--network --only link,store,etcd,leader,0.9x,2x,5x",
    minutes: 2.5,
    peers: etcdPeers,
  },
  zones: { args: "--network --only three-zones,three-regions,store", minutes: 1.7 },
  sqlite: { args: "--sqlite", minutes: 1.7 },
  hosts: { args: "--hosts", minutes: 1.1 },
};
