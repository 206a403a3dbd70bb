import type { Figure, Floor } from "../figure.ts";
import { firstWritesName } from "../first-writes.ts";
import { log } from "../progress.ts";
import type { LoadResult } from "../replica-protocol.ts";
import { type Effort, warmUp } from "../whole-figures.ts";
import { buildPeers, goProgram, type Peer, rustProgram } from "./peer-builds.ts";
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

/** hashicorp/raft, with its clients in the leader's process. */
export const hashicorp: Peer = {
  name: "hashicorp/raft 1.8.0",
  build: goProgram("whole-hashicorp"),
};

/** The systems that are compared with the whole product. */
export const wholePeers: readonly Peer[] = [
  { name: "openraft 0.10.2", build: rustProgram("whole-openraft") },
  hashicorp,
  { name: "dragonboat 4.0.0-20250723", build: goProgram("whole-dragonboat") },
];

const linkSettings: readonly Setting[] = [
  { clients: 1, bytes: 16 },
  ...[256, 1024].map((clients) => ({ clients, bytes: 256 })),
  { clients: 256, bytes: 4096 },
];
const loopbackSettings = linkSettings.toSpliced(1, 0, { clients: 256, bytes: 16 });

/**
 * Compares the product with its peers as whole systems: three processes of each on loopback, real files on
 * the same disk, and clients in the leader's process.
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
  checkout?: string,
  roundTripMs?: number,
): Promise<PeerFigures> {
  const chosen = checkout === undefined ? wholePeers : [];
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
