import { catchUp, type Lag, lastMsOf, leaveBehind } from "./lagging-follower.ts";
import { log } from "../progress.ts";
import { ReplicaGroup, withGroup } from "../replica-group.ts";
import { Competitors } from "../peers/competitors.ts";
import { buildPeers } from "../peers/peer-builds.ts";
import { figureBeside, type PeerFigures } from "../peers/peer-figures.ts";
import { checkoutSystem, peerSystem } from "../peers/turns.ts";
import { hashicorp } from "../peers/whole-peers.ts";
import { type Effort, tickMs } from "../whole-figures.ts";
import { measureSnapshotGap } from "./snapshot-behind.ts";

/** A system that takes part in a run. */
interface System {
  readonly name: string;
  readonly start: (dir: string) => Promise<ReplicaGroup>;
  /** Starts the follower, and resolves with the seconds that it takes to catch up. */
  readonly time: (group: ReplicaGroup, lag: Lag) => Promise<number>;
}

const product: System = {
  name: "Quorate",
  start: (dir) => ReplicaGroup.start(3, dir, tickMs, { keepsLog: true }),
  time: catchUp,
};

/** Measures how fast a restarted follower catches up, beside hashicorp/raft or else beside `checkout`. */
export async function measureCatchUp(
  dir: string,
  { rounds, snapshotBytes }: Effort,
  checkout: string | undefined,
): Promise<PeerFigures> {
  const { built, missing } = await buildPeers(checkout === undefined ? [hashicorp] : [], log);
  const peers = built.map(({ peer, program }): System => ({
    time: timePeer,
    ...peerSystem(peer.name, program),
  }));
  if (checkout !== undefined) {
    peers.push({ time: catchUp, ...checkoutSystem(checkout, { keepsLog: true }) });
  }
  const near = await measureGap(dir, 100_000, rounds, peers);
  const far = await measureGap(dir, 1_000_000, rounds, []);
  return {
    figures: [...near.figures, ...far.figures, ...(await measureSnapshotGap(dir, snapshotBytes))],
    missing: [...missing, ...near.missing],
  };
}

/** Each turn has a new group, or the follower would also have to replay the entries of earlier rounds. */
async function measureGap(
  dir: string,
  count: number,
  rounds: number,
  peers: readonly System[],
): Promise<PeerFigures> {
  const sampled = (system: System): System & { samples: number[] } => ({ samples: [], ...system });
  const [own, others] = [sampled(product), peers.map(sampled)];
  const name = `${count} entries of 16 B behind`;
  const field = new Competitors(own);
  for (let round = 1; round <= rounds; round++) {
    log(`${name}, round ${round} of ${rounds}`);
    for (const system of [own, ...others]) {
      await field.attempt(system, () =>
        withGroup(dir, system.start, async (group) => {
          system.samples.push(
            count / (await system.time(group, await leaveBehind(group, count, 16))),
          );
        }),
      );
    }
  }
  const what = { group: "catch-up", name, unit: "entries/s", better: "more" } as const;
  return { figures: [figureBeside(what, Number, own, others)], missing: field.failed };
}

/** The time begins when the first entries arrive: a leader may pause for seconds before it tries again. */
async function timePeer(group: ReplicaGroup, { follower, index }: Lag): Promise<number> {
  await group.startReplica(follower);
  const { atMs } = await group.ask(follower, { kind: "reach", index }, "reached");
  return (atMs - (await lastMsOf(group, follower, "first-append"))) / 1000;
}
