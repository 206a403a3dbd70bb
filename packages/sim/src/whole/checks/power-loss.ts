import { describeConfState, type NodeId, type Storage } from "@quorate/core";
import { type OpenedWal, openWal, type StoredSnapshot } from "@quorate/wal";
import type { MemoryDisk } from "@quorate/wal/testing";
import { incarnationBytes } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import { isQuorum } from "../checkers/group-shadow.ts";
import type { Host } from "../computers/host.ts";
import type { Committed } from "../checkers/one-log.ts";
import { sameValue } from "../apps/same-value.ts";
import type { WholePlan } from "../plan/plan.ts";
import type { WholeWorld } from "../world/world.ts";

/** What is certain to be on one disk. */
export interface Recovered {
  readonly storage: Storage;
  readonly snapshot: StoredSnapshot | undefined;
}

/**
 * Examines all disks as they would be if all nodes lost power now, in the worst case. Each log must open, and
 * contain what its node promised; each snapshot must have its state; and everything that any replica has
 * applied must be on so many disks that nobody can be elected without one of them (I10, I12). The disks
 * themselves are not changed.
 */
export async function checkDisks<Query, Answer>(world: WholeWorld<Query, Answer>): Promise<void> {
  world.coverage.count("check-point");
  const last = world.log.commands.at(-1);
  const lacking = new Set<NodeId>();
  for (const host of world.hosts) {
    // A damaged disk counts with its former contents, so that the loss is not held against the others.
    if (host.damage !== "none") continue;
    const recovered = await recover(world, host);
    if (recovered !== undefined) checkKept(world, host, recovered);
    if (last !== undefined && !holds(recovered, last)) lacking.add(host.id);
  }
  const confState = world.group.newest;
  if (last === undefined || !isQuorum(confState, lacking)) return;
  throw new Violation(
    "I10",
    `entry ${last.term}/${last.index} was applied, and the disks of [${[...lacking].join(" ")}] are not ` +
      `sure to hold it, of ${describeConfState(confState)}`,
  );
}

function checkKept<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  host: Host<Query, Answer>,
  { storage, snapshot }: Recovered,
): void {
  const { hardState, entries, base } = storage;
  world.frameChecker.promises.check(host.id, hardState, entries.at(-1)?.index ?? base.index);
  if (snapshot?.external !== true || world.isWitness(host.id)) return;
  const { index } = host.durable.synced;
  if (index >= snapshot.snapshot.index) return;
  throw new Violation(
    "I10",
    `node ${host.id} keeps a snapshot up to ${snapshot.snapshot.index}, and its state up to ${index} only`,
  );
}

/** Whether a disk has the command `last`, in its log or in its snapshot. */
export function holds(recovered: Recovered | undefined, last: Committed): boolean {
  if (recovered === undefined) return false;
  const { storage, snapshot } = recovered;
  if (snapshot !== undefined && snapshot.snapshot.index >= last.index) return true;
  const entry = storage.entries[last.index - 1 - storage.base.index];
  return entry?.term === last.term && sameValue(entry.data, last.command);
}

/** What is certain to be on a disk; undefined if its node has never run. */
async function recover<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  host: Host<Query, Answer>,
): Promise<Recovered | undefined> {
  if (!host.hasRun) return undefined;
  return recoverLog(host.memory, { clusterId: "simulated", nodeId: host.id }, world.plan);
}

/** What is certain to be in a log. Throws a `Violation` if it might not even open. */
export async function recoverLog(
  memory: MemoryDisk,
  identity: { readonly clusterId: string; readonly nodeId: NodeId },
  plan: WholePlan,
): Promise<Recovered> {
  const left = memory.afterPowerLoss(() => false);
  left.capacityBytes = Number.POSITIVE_INFINITY;
  let opened: OpenedWal;
  try {
    opened = await openWal(left, {
      identity,
      incarnation: new Uint8Array(incarnationBytes),
      segmentBytes: plan.segmentBytes || 2048,
    });
  } catch (error) {
    throw new Violation(
      "I10",
      `the log of node ${identity.nodeId} would not survive a power failure: ${String(error)}`,
    );
  }
  const { newest } = opened.snapshots;
  return { storage: opened.storage, snapshot: newest };
}
