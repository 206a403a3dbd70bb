import { fileURLToPath } from "node:url";
import type { Effort } from "../whole-figures.ts";
import { buildPeers, chosenOf, goProgram, type PeerChoice } from "./peer-builds.ts";
import type { PeerFigures } from "./peer-figures.ts";
import { measureTurns, peerSystem, rateFigure, type Setting, voters } from "./turns.ts";
import { etcd } from "./whole-peers.ts";

const settings: readonly Setting[] = [64, 256].map((clients) => ({ clients, bytes: 256 }));
const served = { name: "Quorate", build: goProgram("http-quorate") };
const command = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));

/**
 * Compares three processes of `quorate serve`, written to over HTTP, with three of etcd, over gRPC.
 * The clients of both are goroutines in a separate process, each with a key of its own. They all have one
 * address, so the server's limits for an address are raised; all else is at its default.
 */
export async function measureServerPeers(
  dir: string,
  effort: Effort,
  { only, log }: PeerChoice,
): Promise<PeerFigures> {
  if (chosenOf([etcd], only).length === 0) return { figures: [], missing: [] };
  const { built, missing } = await buildPeers([served, etcd], log);
  const [own, other] = built;
  if (own === undefined || other === undefined) return { figures: [], missing };
  const product = peerSystem(served.name, { ...own.program, args: [process.execPath, command] });
  const peers = [peerSystem(etcd.name, other.program)];
  log("quorate serve runs with --http-rate 1000000 --http-connections-per-client 1024");
  const plan = { settings, warmUp: settings.map((setting) => ({ setting, seconds: 2 })), effort };
  const { failed } = await measureTurns({ product, peers }, plan, dir, log);
  const figures = settings.map((setting) => {
    const name = `HTTP or gRPC, ${voters} voters, ${setting.clients} clients, ${setting.bytes} B`;
    return rateFigure(name, setting, { product, peers });
  });
  return { figures, missing: failed };
}
