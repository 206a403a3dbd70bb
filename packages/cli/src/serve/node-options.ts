// The options that `serve` and `witness` have in common.
import type { NodeId } from "@quorate/core";
import { type Address, formatAddress, parseAddress, type StartOptions } from "@quorate/node";
import { type Command, Option } from "commander";
import { logLevelOption } from "../logging/log.ts";
import { parseCluster, parseNodeId } from "../shell/addresses.ts";
import { checked, integer } from "../shell/options.ts";

type ReplicaOptions = StartOptions<never, unknown>;

/** Which fixed member a node is, and where its peers find it. */
export interface PlaceSettings {
  readonly id: NodeId;
  /** The first nodes, including `id`, and where they listen for one another; when joining, only this one. */
  readonly cluster: ReadonlyMap<NodeId, Address>;
  /** Whether to join an existing group, and which nodes to ask to be added. */
  readonly join?: true | readonly string[];
  readonly listen?: string;
  readonly advertise?: string;
}

/** When a node sends heartbeats, campaigns and hands over. */
export interface TimingSettings {
  /** The length of a tick, in milliseconds. */
  readonly tickMs: number;
  /** How often a leader sends heartbeats, and how long followers wait for one, in ticks. */
  readonly heartbeatTicks: number;
  readonly electionTimeoutTicks: number;
  readonly leaseReads: boolean;
  /** Whether a leader is replaced as soon as its process has ended. */
  readonly earlyElections: boolean;
  readonly handOverWhenSlow: boolean;
}

/** Adds the options that name a node, its group and its data. They are optional for an instance. */
export function addIdentity(command: Command, areRequired: boolean): void {
  const options = [
    new Option("--id <id>", "the id of this node, for the life of its data").argParser(
      checked(parseNodeId),
    ),
    new Option(
      "--cluster <id=host:port,...>",
      "the first members, and where their peers reach them",
    ).argParser(checked(parseCluster)),
    new Option("--data-dir <dir>", "where this node keeps its log; created if missing"),
  ];
  for (const option of options) command.addOption(option.makeOptionMandatory(areRequired));
  command.option(
    "--cluster-id <name>",
    "the name of the group, the same on all nodes; nodes of other groups are refused",
    "default",
  );
}

/** Adds the options for the log that a node prints. */
export function addLog(command: Command): void {
  command
    .addOption(logLevelOption("info"))
    .addOption(
      new Option("--log-format <format>", "the format of log lines")
        .choices(["json", "pretty"])
        .default(process.stdout.isTTY ? "pretty" : "json", "pretty on a terminal, otherwise json"),
    );
}

/** Adds the options that `timingOf` reads. */
export function addTiming(command: Command): void {
  command
    .option(
      "--tick-ms <ms>",
      "the length of a tick, the unit of heartbeats and election timeouts",
      integer(1, 60_000),
      100,
    )
    .option(
      "--heartbeat-ticks <count>",
      "ticks between two heartbeats of a leader",
      integer(1, 1_000),
      1,
    )
    .option(
      "--election-timeout-ticks <count>",
      "ticks without a leader before an election, at least",
      integer(2, 10_000),
      10,
    )
    .option("--lease-reads", "allow reads that rely on clocks; the same on all nodes", false)
    .option(
      "--no-early-elections",
      "wait for the election timeout even if the leader's process or machine is gone",
    )
    .option(
      "--no-hand-over-when-slow",
      "keep leading even if another voter is much faster or reaches more members; the same on all nodes",
    );
}

/** Returns the options of the replica that `settings` place. */
export function placeOf({
  id,
  cluster,
  join,
  listen,
  advertise,
}: PlaceSettings): Pick<ReplicaOptions, keyof PlaceSettings> {
  const addresses = new Map([...cluster].map(([node, address]) => [node, formatAddress(address)]));
  return { id, cluster: addresses, join: join !== undefined, listen, advertise };
}

/** Where a fixed member listens for its peers. */
export function peerAddressOf({ id, cluster, listen: given }: PlaceSettings): Address {
  const own = cluster.get(id) ?? { host: "localhost", port: 0 };
  return given === undefined ? own : parseAddress(given);
}

/** Returns the options of a replica with the timing of `settings`. */
export function timingOf(
  settings: TimingSettings,
): Required<Pick<ReplicaOptions, "tickMs" | "earlyElections" | "handOverWhenSlow" | "raft">> {
  const { tickMs, earlyElections, handOverWhenSlow } = settings;
  const { heartbeatTicks, electionTimeoutTicks, leaseReads } = settings;
  const raft = { heartbeatTicks, electionTimeoutTicks, leaseReads };
  return { tickMs, earlyElections, handOverWhenSlow, raft };
}
