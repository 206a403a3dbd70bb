import { gapName, startKeepingLog } from "../catch-up/entries-behind.ts";
import { catchUp, type Lag, lastMsOf, leaveBehind } from "../catch-up/lagging-follower.ts";
import { reportShare } from "../progress.ts";
import { type ReplicaGroup, withGroup } from "../replica-group.ts";
import { Competitors } from "./competitors.ts";
import { buildPeers, chosenOf, type PeerChoice } from "./peer-builds.ts";
import { figureBeside, type PeerFigures } from "./peer-figures.ts";
import { checkoutSystem, peerSystem } from "./turns.ts";
import { hashicorp } from "./whole-peers.ts";

const gap = { count: 100_000, bytes: 16 };

/** A system that takes part in a run. */
interface System {
  readonly name: string;
  readonly start: (dir: string) => Promise<ReplicaGroup>;
  /** Starts the follower, and resolves with the seconds that it takes to catch up. */
  readonly time: (group: ReplicaGroup, lag: Lag) => Promise<number>;
  readonly samples: number[];
}

/** Compares how fast a restarted follower catches up. The systems take turns, each time with a new group. */
export async function measureCatchUpPeers(
  dir: string,
  rounds: number,
  { only, log }: PeerChoice,
  checkout?: string,
): Promise<PeerFigures> {
  const chosen = checkout === undefined ? chosenOf([hashicorp], only) : [];
  if (chosen.length === 0 && checkout === undefined) return { figures: [], missing: [] };
  const { built, missing } = await buildPeers(chosen, log);
  const product: System = {
    name: "Quorate",
    start: startKeepingLog,
    time: timeProduct,
    samples: [],
  };
  const peers = built.map(({ peer, program }): System => {
    const { name, start } = peerSystem(peer.name, program);
    return { name, start, time: timePeer, samples: [] };
  });
  if (checkout !== undefined) {
    const { name, start } = checkoutSystem(checkout, { keepsLog: true });
    peers.push({ name, start, time: timeProduct, samples: [] });
  }
  const field = new Competitors(product);
  for (let round = 1; round <= rounds; round++) {
    log(`catching up, round ${round} of ${rounds}`);
    reportShare((round - 1) / rounds);
    for (const system of [product, ...peers]) {
      await field.attempt(system, () =>
        withGroup(dir, system.start, async (group) => {
          const lag = await leaveBehind(group, gap.count, gap.bytes);
          system.samples.push(await system.time(group, lag));
        }),
      );
    }
  }
  const what = {
    group: "catch-up",
    name: gapName(gap),
    unit: "entries/s",
    better: "more",
  } as const;
  const figure = figureBeside(what, (seconds: number) => gap.count / seconds, product, peers);
  return { figures: [figure], missing: [...missing, ...field.failed] };
}

async function timeProduct(group: ReplicaGroup, { leader, follower, index }: Lag): Promise<number> {
  return (await catchUp(group, leader, follower, index)).seconds;
}

/** The time begins when the first entries arrive: a leader may pause for seconds before it tries again. */
async function timePeer(group: ReplicaGroup, { follower, index }: Lag): Promise<number> {
  await group.startReplica(follower);
  const { atMs } = await group.ask(follower, { kind: "reach", index }, "reached");
  return (atMs - (await lastMsOf(group, follower, "first-append"))) / 1000;
}
