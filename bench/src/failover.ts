import { setTimeout as delay } from "node:timers/promises";
import type { Figure } from "./figure.ts";
import { buildPeers } from "./peers/peer-builds.ts";
import { figureBeside, type PeerFigures, type Sampled } from "./peers/peer-figures.ts";
import { peerSystem } from "./peers/turns.ts";
import { hashicorp } from "./peers/whole-peers.ts";
import { ReplicaGroup, withGroup } from "./replica-group.ts";
import { inSteps, log } from "./progress.ts";
import { tickMs } from "./whole-figures.ts";

/** How a group loses its leader. */
type Loss =
  /** By `kill -9`. */
  | "killed"
  /** Its machine does not answer any more. */
  | "vanished"
  /** It is stopped in good order. */
  | "closed";

/** For how long a group is left alone before it loses its leader, in milliseconds. */
const restMs = 2500;

/** Measures how long groups with default options have no leader, for each way to lose one. */
export async function measureFailover(dir: string, count: number): Promise<PeerFigures> {
  const timesOf = (start: (dir: string) => Promise<ReplicaGroup>, loss: Loss): Promise<number[]> =>
    withGroup(dir, start, async (group) => {
      const times: number[] = [];
      while (times.length < count) times.push(await failOver(group, loss));
      return times;
    });
  const { built, missing } = await buildPeers([hashicorp], log);
  const figures: Figure[] = [];
  for (const [loss, voters] of inSteps([
    ["killed", 3],
    ["killed", 5],
    ["killed", 7],
    ["vanished", 3],
    ["closed", 3],
  ] as const)) {
    const name = `leader ${loss} → next write, ${voters} voters`;
    const samples = await timesOf((at) => ReplicaGroup.start(voters, at, tickMs), loss);
    const peers: Sampled<number>[] = [];
    for (const { peer, program } of loss === "killed" && voters === 3 ? built : []) {
      const { start } = peerSystem(peer.name, program);
      peers.push({ name: peer.name, samples: await timesOf(start, loss) });
    }
    const what = { group: "elections", name, unit: "ms", better: "less" } as const;
    figures.push(figureBeside(what, Number, { name, samples }, peers));
  }
  return { figures, missing };
}

/**
 * Takes the leader from a group, and returns the time until the next one has committed a write, in
 * milliseconds. Then brings the old one back.
 */
async function failOver(group: ReplicaGroup, loss: Loss): Promise<number> {
  await group.leader();
  await delay(restMs);
  const besides = await group.leader();
  const others = group.running.filter((id) => id !== besides);
  const start = Date.now();
  const losing = lose(group, besides, loss);
  // Until it is dead, a leader may still commit a write.
  if (loss === "killed") await losing;
  const commits = others.map((id) => {
    return group.ask(id, { kind: "first-commit", besides }, "first-commit");
  });
  // In some systems only the next leader itself can write; its answer is enough.
  const { atMs } = await Promise.any(commits);
  await losing;
  await group.kill(besides);
  await group.startReplica(besides);
  const { commitIndex } = await group.status(await group.leader());
  await group.applied(besides, commitIndex);
  return atMs - start;
}

async function lose(group: ReplicaGroup, leader: number, loss: Loss): Promise<void> {
  if (loss === "killed") await group.kill(leader);
  else if (loss === "vanished") await group.vanish(leader);
  else await group.ask(leader, { kind: "close" }, "closed");
}
