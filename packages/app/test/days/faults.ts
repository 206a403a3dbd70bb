import { at, type NodeId } from "@quorate/core";
import type { Stage } from "./callers.ts";
import type { Fault } from "./day.ts";
import type { Span } from "./play.ts";

/** What became of a fault. */
export interface Ordeal extends Span {
  /** The members that a finding may blame. */
  readonly culprits: readonly NodeId[];
  /** When the trouble began. That is before the fault if a member had to be away first. */
  readonly sinceMs: number;
  /** How long the members took to apply what was committed when they had the chance again. */
  readonly catchUpMs: number;
  /** Whether the fault was a bad sector that no read touched, so that no member could know of it. */
  readonly isHidden?: boolean | undefined;
}

/** A member that is not up to date after this time is not waited for any longer. */
const catchUpMsMax = 120_000;

const pollMs = 100;

/**
 * Carries out `fault`, and resolves once it is over and the members have caught up. Call this at the start of
 * the phase, since that decides who has which role.
 */
export async function inflict(stage: Stage, fault: Fault): Promise<Ordeal> {
  const { time, group } = stage;
  const ids = [...group.running.keys()];
  const id = group.idOf(fault.at);
  if (fault.kind === "bad-sector") return loseSector(stage, fault, id, group.idOf(fault.absent));
  const peer = "peer" in fault ? fault.peer : "all";
  const peers = peer === "all" ? ids.filter((other) => other !== id) : [group.idOf(peer)];
  await time.sleep(fault.afterMs);
  const fromMs = time.now();
  const mend = await begin(stage, fault, id, peers);
  await time.sleep(fault.forMs);
  mend();
  const toMs = time.now();
  // Nobody can tell which end of a link is at fault, and a member without links sees all others as lost.
  const suspects = "peer" in fault ? [id, ...peers] : [id];
  const culprits = fault.kind === "overload" ? [] : suspects;
  const catchUpMs = await catchUp(stage, ids);
  return { fromMs, toMs, culprits, sinceMs: fromMs, catchUpMs };
}

/** Begins a fault of member `id`, or of its links to `peers`. Resolves with the function that ends it. */
async function begin(
  { day, group }: Stage,
  fault: Exclude<Fault, { kind: "bad-sector" }>,
  id: NodeId,
  peers: readonly NodeId[],
): Promise<() => void> {
  const [medium, { links }] = [group.mediumOf(id), group];
  switch (fault.kind) {
    case "away":
      await group.end(id, fault.by);
      return () => group.revive(id);
    case "slow-disk":
      medium.speed = fault;
      return () => (medium.speed = day);
    case "full-disk":
      medium.setFull(true);
      return () => medium.setFull(false);
    case "cut":
      for (const peer of peers) links.hub.cut(id, peer);
      return () => links.hub.rejoin(id);
    case "narrow":
      for (const peer of peers) links.setRate(id, peer, fault.linkMbitPerSecond);
      return () => {
        for (const peer of peers) links.setRate(id, peer, day.linkMbitPerSecond);
      };
    case "overload":
      return () => undefined;
  }
}

async function loseSector(
  stage: Stage,
  fault: Extract<Fault, { kind: "bad-sector" }>,
  id: NodeId,
  absent: NodeId,
): Promise<Ordeal> {
  const { time, group } = stage;
  const medium = group.mediumOf(id);
  await time.sleep(fault.afterMs);
  const sinceMs = time.now();
  await group.end(absent, "kill");
  // The sector holds the last write of the absent member, or one of the first that it misses.
  await time.sleep(fault.absentMs / 5);
  const sector = medium.lastSector;
  await time.sleep((4 * fault.absentMs) / 5);
  medium.badSector = sector;
  group.mayStop.add(id);
  group.revive(absent);
  const fromMs = time.now();
  const caughtUp = catchUp(stage, [absent]);
  await time.sleep(fault.forMs);
  medium.badSector = undefined;
  const toMs = time.now();
  const catchUpMs = await caughtUp;
  await catchUp(stage, [id]);
  return { fromMs, toMs, culprits: [id], sinceMs, catchUpMs, isHidden: !medium.hasFailedRead };
}

/** Resolves with the time that the members `ids` take to apply what is committed now. */
async function catchUp({ time, group }: Stage, ids: readonly NodeId[]): Promise<number> {
  const fromMs = time.now();
  const members = [...group.running.values()];
  const committed = (shard: number): number =>
    Math.max(0, ...members.map(({ groups }) => at(groups, shard).status().commitIndex));
  const wanted = members[0]?.groups.map((_, shard) => committed(shard)) ?? [];
  const isUpToDate = (id: NodeId): boolean =>
    group.running
      .get(id)
      ?.groups.every((copy, shard) => copy.status().appliedIndex >= (wanted[shard] ?? 0)) === true;
  while (!ids.every(isUpToDate) && time.now() - fromMs < catchUpMsMax) await time.sleep(pollMs);
  return time.now() - fromMs;
}
