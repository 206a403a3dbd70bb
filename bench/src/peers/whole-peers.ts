import type { Figure } from "../figure.ts";
import { firstWritesName } from "../first-writes.ts";
import type { LoadResult } from "../replica-protocol.ts";
import { type Effort, warmUp } from "../whole-figures.ts";
import {
  buildPeers,
  chosenOf,
  goProgram,
  type Peer,
  type PeerChoice,
  rustProgram,
} from "./peer-builds.ts";
import { figureBeside, type PeerFigures, type Sampled } from "./peer-figures.ts";
import {
  checkoutSystem,
  librarySystem,
  measureTurns,
  peerSystem,
  rateFigure,
  sampledIn,
  type Setting,
  type System,
  voters,
} from "./turns.ts";

/** The server of etcd, with its clients in a separate process. */
export const etcd: Peer = { name: "etcd 3.7.3", build: goProgram("whole-etcd", "etcd") };

/** hashicorp/raft, with its clients in the leader's process. */
export const hashicorp: Peer = {
  name: "hashicorp/raft 1.8.0",
  build: goProgram("whole-hashicorp"),
};

/** The systems that are compared with the whole product. */
const wholePeers: readonly Peer[] = [
  hashicorp,
  { name: "dragonboat 4.0.0-20250723", build: goProgram("whole-dragonboat") },
  etcd,
  { name: "openraft 0.10.0-alpha.37", build: rustProgram("whole-openraft") },
];

const settings: readonly Setting[] = [1, 64, 256, 1024].flatMap((clients) =>
  [16, 256, 4096].map((bytes) => ({ clients, bytes })),
);

/**
 * Compares the product with its peers as whole systems: three processes of each on loopback, real files on
 * the same disk, and clients in the leader's process (for etcd, in a separate process beside the server).
 * With `checkout`, the only peer is the Quorate that was built there.
 *
 * We verified from the outside that every system syncs what it acknowledges, by counting the calls of fsync
 * and fdatasync of its three processes while one client was writing, with
 * `strace -f -c -e trace=fsync,fdatasync,sync_file_range -p PID`. bench/README.md has the counts.
 */
export async function measureWholePeers(
  dir: string,
  effort: Effort,
  { only, log }: PeerChoice,
  checkout?: string,
): Promise<PeerFigures> {
  const chosen = checkout === undefined ? chosenOf(wholePeers, only) : [];
  if (chosen.length === 0 && checkout === undefined) return { figures: [], missing: [] };
  const { built, missing } = await buildPeers(chosen, log);
  const product = librarySystem();
  const peers = built.map(({ peer, program }) => peerSystem(peer.name, program));
  if (checkout !== undefined) peers.push(checkoutSystem(checkout));
  const plan = { settings, warmUp, effort };
  const { floor, failed } = await measureTurns({ product, peers }, plan, dir, log);
  const latencies = (name: string, of: (system: System) => Sampled<LoadResult>): Figure[] => {
    const figure = (which: string, ms: (load: LoadResult) => number): Figure => {
      const what = {
        group: "latency",
        name: `${name}, ${which}`,
        unit: "ms",
        better: "less",
      } as const;
      return { ...figureBeside(what, ms, of(product), peers.map(of)), floor };
    };
    return [
      figure("median", ({ medianMs }) => medianMs),
      figure("99th percentile", ({ p99Ms }) => p99Ms),
    ];
  };
  // For a single client, the figure is the time per write; for many, it is their throughput.
  const figuresOf = (setting: Setting): Figure[] => {
    const { clients, bytes } = setting;
    if (clients === 1) {
      return latencies(`lone write, ${bytes} B, ${voters} voters`, (system) =>
        sampledIn(setting, system),
      );
    }
    const name = `whole, ${voters} voters, ${clients} clients, ${bytes} B`;
    return [rateFigure(name, setting, { product, peers })];
  };
  const first = latencies(firstWritesName(voters), ({ name, firstWrites }) => ({
    name,
    samples: firstWrites,
  }));
  return { figures: [...first, ...settings.flatMap(figuresOf)], missing: [...missing, ...failed] };
}
