import type { Figure, Floor } from "../figure.ts";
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
  type Plan,
  rateFigure,
  routerFigure,
  sampledIn,
  type Setting,
  type System,
  type Systems,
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

const loopbackSettings: readonly Setting[] = [1, 64, 256, 1024].flatMap((clients) =>
  [16, 256, 4096].map((bytes) => ({ clients, bytes })),
);
const linkSettings: readonly Setting[] = [
  { clients: 1, bytes: 16 },
  ...[64, 256, 1024].map((clients) => ({ clients, bytes: 256 })),
  { clients: 256, bytes: 4096 },
];

/**
 * Compares the product with its peers as whole systems: three processes of each on loopback, real files on
 * the same disk, and clients in the leader's process (for etcd, in a separate process beside the server).
 * With `checkout`, the only peer is the Quorate that was built there. With `roundTripMs`, emulated links
 * take the place of loopback.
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
  roundTripMs?: number,
): Promise<PeerFigures> {
  const chosen = checkout === undefined ? chosenOf(wholePeers, only) : [];
  if (chosen.length === 0 && checkout === undefined) return { figures: [], missing: [] };
  const { built, missing } = await buildPeers(chosen, log);
  const product = librarySystem();
  const peers = built.map(({ peer, program }) => peerSystem(peer.name, program));
  if (checkout !== undefined) peers.push(checkoutSystem(checkout));
  const systems = { product, peers };
  const settings = roundTripMs === undefined ? loopbackSettings : linkSettings;
  const plan = { settings, warmUp, effort, roundTripMs };
  const { floor, failed } = await measureTurns(systems, plan, dir, log);
  return { figures: figuresIn(systems, plan, floor), missing: [...missing, ...failed] };
}

function figuresIn(
  { product, peers }: Systems,
  { settings, roundTripMs }: Plan,
  floor: Floor,
): Figure[] {
  // The charts choose figures by the beginning of their names, and show only those of loopback.
  const prefix = roundTripMs === undefined ? "" : `round trips of ${roundTripMs} ms, `;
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
      return latencies(`${prefix}lone write, ${bytes} B, ${voters} voters`, (system) =>
        sampledIn(setting, system),
      );
    }
    const name = `${prefix}whole, ${voters} voters, ${clients} clients, ${bytes} B`;
    return [rateFigure(name, setting, { product, peers })];
  };
  const loads = settings.flatMap(figuresOf);
  if (roundTripMs !== undefined) {
    return [...loads, ...settings.map((setting) => routerFigure(setting, { product, peers }))];
  }
  const first = latencies(firstWritesName(voters), ({ name, firstWrites }) => ({
    name,
    samples: firstWrites,
  }));
  return [...first, ...loads];
}
