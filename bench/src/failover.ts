import { setTimeout as delay } from "node:timers/promises";
import type { Figure } from "./figure.ts";
import { ReplicaGroup, withGroup } from "./replica-group.ts";
import { inSteps } from "./progress.ts";
import { Samples } from "./samples.ts";

/** How a group loses its leader. */
export type Loss =
  /** By `kill -9`. */
  | "killed"
  /** Its machine does not answer any more. */
  | "vanished"
  /** It is stopped in good order. */
  | "closed";

/** The default length of a tick, in milliseconds. */
const tickMs = 100;

/** The least time that followers wait for a silent leader, in all systems, in milliseconds. */
export const electionMs: number = 10 * tickMs;

/** For how long a group is left alone before it loses its leader, in milliseconds. */
const restMs = 2500;

/** Measures how long groups with default options have no leader, for each way to lose one. */
export async function measureFailover(dir: string, count: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [voters, losses] of inSteps([
    [3, ["killed", "vanished", "closed"]],
    [5, ["killed"]],
  ] as const)) {
    const start = (groupDir: string): Promise<ReplicaGroup> =>
      ReplicaGroup.start(voters, groupDir, tickMs);
    await withGroup(dir, start, async (group) => {
      for (const loss of losses) {
        const times: number[] = [];
        while (times.length < count) times.push(await failOver(group, loss));
        figures.push(figureOf(loss, voters, new Samples(times)));
      }
    });
  }
  return figures;
}

/**
 * Takes the leader from a group, and returns the time until the next one has committed a write, in
 * milliseconds. Then brings the old one back.
 */
export async function failOver(group: ReplicaGroup, loss: Loss): Promise<number> {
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

/** What is measured for one way to lose a leader. */
export function failoverOf(
  loss: Loss,
  voters: number,
): Pick<Figure, "group" | "name" | "unit" | "better"> {
  const name = `leader ${loss} → next write, ${voters} voters`;
  return { group: "elections", name, unit: "ms", better: "less" };
}

function figureOf(loss: Loss, voters: number, times: Samples): Figure {
  const { median, min, max, quantiles } = times;
  const floor = { name: "the least election timeout", value: electionMs };
  return { ...failoverOf(loss, voters), value: median, spread: [min, max], quantiles, floor };
}
