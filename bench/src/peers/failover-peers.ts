import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { electionMs, failOver, failoverOf } from "../failover.ts";
import { ReplicaGroup } from "../replica-group.ts";
import { reportShare } from "../progress.ts";
import { Competitors } from "./competitors.ts";
import { buildPeers, chosenOf, type Peer, type PeerChoice } from "./peer-builds.ts";
import { figureBeside, type PeerFigures } from "./peer-figures.ts";
import { peerLauncher } from "./spawn-peer.ts";
import { etcd, hashicorp } from "./whole-peers.ts";

/** The systems whose leader is killed, too. */
const failoverPeers: readonly Peer[] = [hashicorp, etcd];

const voters = 3;

/** A system that takes part in a run. */
interface System {
  readonly name: string;
  readonly start: (dir: string) => Promise<ReplicaGroup>;
  readonly samples: number[];
}

/**
 * Compares how long groups of three processes cannot write after `kill -9` of their leader. All systems have
 * the same election timeout, and take turns, `count` times.
 */
export async function measureFailoverPeers(
  dir: string,
  count: number,
  { only, log }: PeerChoice,
): Promise<PeerFigures> {
  const chosen = chosenOf(failoverPeers, only);
  if (chosen.length === 0) return { figures: [], missing: [] };
  const { built, missing } = await buildPeers(chosen, log);
  const product: System = {
    name: "Quorate",
    start: (at) => ReplicaGroup.start(voters, at, electionMs / 10),
    samples: [],
  };
  const peers = built.map(({ peer, program }): System => {
    const launch = peerLauncher(program, electionMs);
    const start = (at: string): Promise<ReplicaGroup> => ReplicaGroup.launch(launch, voters, at);
    return { name: peer.name, start, samples: [] };
  });
  const field = new Competitors(product);
  try {
    for (const [offset, system] of [product, ...peers].entries()) {
      const own = join(dir, String(offset));
      mkdirSync(own);
      await field.attempt(
        system,
        async () => void field.groups.set(system, await system.start(own)),
      );
    }
    for (let round = 1; round <= count; round++) {
      log(`election ${round} of ${count}`);
      reportShare((round - 1) / count);
      for (const [system, group] of field.groups) {
        await field.attempt(system, async () => {
          system.samples.push(await failOver(group, "killed"));
        });
      }
    }
  } finally {
    await field.close();
  }
  const figure = figureBeside(failoverOf("killed", voters), (ms: number) => ms, product, peers);
  return { figures: [figure], missing: [...missing, ...field.failed] };
}
