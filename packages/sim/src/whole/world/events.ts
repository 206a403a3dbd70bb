import { type NodeId, RaftError } from "@quorate/core";
import type { ReplicaEvent } from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import type { CallRecord } from "../apps/call.ts";
import type { Host } from "../computers/host.ts";
import type { GroupShadow } from "../checkers/group-shadow.ts";
import type { DiskCall } from "../ports/timed-disk.ts";
import { AppDefect, type OneLog } from "../checkers/one-log.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import type { Operators } from "./operators.ts";

/** Counts the events that a replica reports. */
export function countEvent(coverage: WholeCoverage, event: ReplicaEvent): void {
  switch (event.kind) {
    case "disk-full":
      coverage.count("disk-full-refused");
      break;
    case "disk-recovered":
      coverage.count("disk-full-recovered");
      break;
    case "role-changed":
      if (event.role === "leader") coverage.count("leader-elected");
      if (event.reason !== undefined) coverage.countKnown(`ended-${event.reason}`);
      break;
    case "leader-changed":
    case "message-refused":
    case "snapshot-taken":
    case "snapshot-sent":
    case "snapshot-given-up":
    case "snapshot-received":
    case "snapshot-restored":
    case "members-changed":
    case "diverged":
    case "removed":
      coverage.count(event.kind);
      break;
    case "peer-connected":
    case "peer-disconnected":
    case "snapshot-failed":
    case "failed":
      break;
  }
}

/** Counts what a replica does with its disk reserve. */
export function countDiskCall(coverage: WholeCoverage, call: DiskCall, name: string): void {
  if (call === "remove" && name === "reserve") coverage.count("reserve-given-up");
  if (call === "rename" && name === "reserve.tmp") coverage.count("reserve-made");
}

/** The codes of snapshot refusals that go away with a new leader, or with time. */
const passing: ReadonlySet<string> = new Set(["not_leader", "busy"]);

/** What the events of a replica are checked against. */
export interface EventWorld<Query, Answer> {
  readonly coverage: WholeCoverage;
  readonly group: GroupShadow;
  readonly log: OneLog<Query, Answer>;
  readonly operators: Operators<Query, Answer>;
  host(node: NodeId): Host<Query, Answer>;
}

/** Throws if a replica reports something impossible. */
export function checkEvent<Query, Answer>(
  world: EventWorld<Query, Answer>,
  node: NodeId,
  event: ReplicaEvent,
): void {
  const host = world.host(node);
  if (host.damage === "apart") {
    if (event.kind !== "removed") return;
    throw new Violation("contract", `node ${node} was sent away by a group that it is not in`);
  }
  switch (event.kind) {
    case "members-changed": {
      world.group.report(node, event.index, event.confState);
      const { replica } = host;
      if (replica !== undefined) world.group.reportRemoved(replica.members.list().removed);
      break;
    }
    case "diverged":
      if (world.log.strays.size > 0) break;
      throw new AppDefect(
        `node ${node} finds digests that differ after index ${event.index}: the state machine is not ` +
          "deterministic, or its digest depends on more than the state",
      );
    case "removed":
      if (!world.group.removed.has(node)) {
        throw new Violation(
          "contract",
          `node ${node} is said to be removed, and nobody removed it`,
        );
      }
      if (world.group.isNeedless(node)) break;
      throw new Violation("contract", `node ${node} was sent away, and may be needed yet`);
    case "message-refused": {
      const code = event.error instanceof RaftError ? event.error.code : "";
      // Only a node that lost its log gets impossible messages, and only a troubled disk refuses snapshots.
      if (host.hasLostLog || passing.has(code)) break;
      // Nodes that are added or removed do not learn of it immediately.
      if (code === "stranger" && world.operators.hasChanged) break;
      if (host.wasFull && code === "disk_full") break;
      if (host.process?.diskFailed === true && code === "storage_failed") break;
      const what = `node ${node} refuses node ${event.peer}: ${event.error.message}`;
      throw new Violation("contract", what);
    }
    case "disk-recovered":
      if (Number.isFinite(host.memory.capacityBytes)) world.coverage.count("room-made");
      break;
    default:
      break;
  }
}

/** Counts how a call ended. */
export function countEnding<Query, Answer>(
  coverage: WholeCoverage,
  { call, ending }: CallRecord<Query, Answer>,
): void {
  switch (ending.kind) {
    case "applied":
      coverage.count("write-applied");
      break;
    case "answered":
      coverage.count("read-answered");
      break;
    case "failed":
      coverage.count(call.kind === "write" ? "write-failed" : "read-failed");
      coverage.countKnown(`outcome-${ending.code}`);
      break;
    case "unknown":
      coverage.count("write-unknown");
      coverage.countKnown(`outcome-${ending.code}`);
      break;
    case "pending":
      break;
  }
}
