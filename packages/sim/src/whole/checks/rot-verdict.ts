import { type Entry, ignoreError, isMember, type NodeId } from "@quorate/core";
import { findDamage, openWal } from "@quorate/wal";
import type { MemoryDisk } from "@quorate/wal/testing";
import { incarnationBytes } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import type { Host } from "../computers/host.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import type { WholeWorld } from "../world/world.ts";

/** How often a node that could be repaired may give up when nothing prevents it from asking for help. */
const refusalCountMax = 2;

/** The maximum number of repairs of one log. */
const repairedCountMax = 64;

/**
 * Waits, in a world where all nodes are healed, until each damaged disk either has a running replica, or was
 * refused because no running replica has what it lacks, or belongs to a node that is no longer a member; in
 * the last two cases, the node stays down. Throws a `Violation` if a node stays down although it could be
 * repaired. Returns the nodes that are still undecided after `boundUs`.
 */
export async function settleRot<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  boundUs: Microseconds,
): Promise<readonly NodeId[]> {
  const { timeline, plan } = world;
  const endAt = timeline.now + boundUs;
  const tries = new Map<Host<Query, Answer>, number>();
  for (;;) {
    const open = world.hosts.filter((host) => isOpen(host));
    if (open.length === 0 || timeline.now > endAt) return open.map(({ id }) => id);
    // One after the other: a node that is trying to start cannot help others, and delays those that ask it.
    const areRefused = open.every(({ rotCase }) => rotCase?.isRefused === true);
    // A disk call from before the healing can hold up a restart, after which that node may be able to help.
    const isSteady = !world.hosts.some(({ isInTransit }) => isInTransit);
    if (areRefused && isSteady) await checkRefusals(world, open, tries);
    // Time must pass even if nothing else happens.
    timeline.add(plan.tickMs * usPerMs, "world", () => {});
    await world.advance();
  }
}

/** Whether the fate of a damaged disk is undecided. */
function isOpen<Query, Answer>({ damage, isRefused, isRemoved }: Host<Query, Answer>): boolean {
  return damage === "rotten" && !isRefused && !isRemoved;
}

/** Lets one node that can be repaired try again; if there is none, all of them stay down. */
async function checkRefusals<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  open: readonly Host<Query, Answer>[],
  tries: Map<Host<Query, Answer>, number>,
): Promise<void> {
  for (const host of open) {
    // A node that was removed meanwhile only learns that it was.
    if (!isMember(world.group.newest, host.id)) continue;
    if (!(await canBeRepaired(world, host))) continue;
    const count = (tries.get(host) ?? 0) + 1;
    if (count > refusalCountMax) {
      const what = "and those who run have all that it lacks";
      throw new Violation("contract", `node ${host.id} refuses its disk again and again, ${what}`);
    }
    tries.set(host, count);
    host.start();
    return;
  }
  for (const host of open) {
    host.isRefused = true;
    world.coverage.count("rot-refused");
  }
}

/** Whether a disk can be repaired with the entries of running replicas. Tries it on a copy. */
async function canBeRepaired<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  host: Host<Query, Answer>,
): Promise<boolean> {
  const copy = host.memory.afterKill();
  copy.capacityBytes = Number.POSITIVE_INFINITY;
  const providers: (readonly Entry[])[] = [];
  for (const other of world.hosts) {
    if (canProvide(other, host.id)) providers.push(await heldBy(world, other));
  }
  const identity = { clusterId: "simulated", nodeId: host.id };
  for (let count = 0; count < repairedCountMax; count++) {
    if (await opens(world, copy, host.id)) return true;
    const found = await findDamage(copy, identity);
    if (found === undefined || !(await repairOne(found, providers))) return false;
  }
  return false;
}

type Found = NonNullable<Awaited<ReturnType<typeof findDamage>>>;

async function repairOne(
  { ways }: Found,
  providers: readonly (readonly Entry[])[],
): Promise<boolean> {
  for (const { missing, mend } of ways) {
    if (missing === undefined) {
      if (await mend([])) return true;
      continue;
    }
    const { first, last, lastTerm } = missing;
    for (const held of providers) {
      const provided = held.filter(({ index }) => index >= first && index <= last);
      if (provided.length !== last - first + 1) continue;
      if (lastTerm !== 0 && provided.at(-1)?.term !== lastTerm) continue;
      if (await mend(provided)) return true;
    }
  }
  return false;
}

/** Whether a node answers `damaged`: it gives nothing to one whose addition it has not learned of yet. */
function canProvide<Query, Answer>(
  { replica, isPaused }: Host<Query, Answer>,
  damaged: NodeId,
): boolean {
  return replica !== undefined && !isPaused && isMember(replica.status().confState, damaged);
}

/**
 * The entries that a running replica can certainly provide: those that it has both in memory and on its disk.
 */
async function heldBy<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  { id, memory, replica }: Host<Query, Answer>,
): Promise<readonly Entry[]> {
  const copy = memory.afterKill();
  copy.capacityBytes = Number.POSITIVE_INFINITY;
  const { storage } = await openWal(copy, walOptionsOf(world, id));
  const firstIndex = replica?.status().firstIndex ?? Number.POSITIVE_INFINITY;
  return storage.entries.filter(({ index }) => index >= firstIndex);
}

async function opens<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  disk: MemoryDisk,
  node: NodeId,
): Promise<boolean> {
  try {
    const { snapshots } = await openWal(disk, walOptionsOf(world, node));
    if (snapshots.newest === undefined) return true;
    const reader = await snapshots.read(snapshots.newest);
    for await (const chunk of reader.chunks()) if (chunk.length === 0) return false;
    return true;
  } catch (error) {
    ignoreError(error);
    return false;
  }
}

function walOptionsOf<Query, Answer>({ plan }: WholeWorld<Query, Answer>, nodeId: NodeId) {
  return {
    identity: { clusterId: "simulated", nodeId },
    incarnation: new Uint8Array(incarnationBytes),
    segmentBytes: plan.segmentBytes || 2048,
  };
}
