import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Transport } from "./attacker.ts";
import { type Extent, over } from "./extent.ts";
import { attackHttpPort } from "./hostile-client.ts";
import { attackPeerPort } from "./hostile-peer.ts";
import { type Draw, newDraw } from "./mutation.ts";
import { makeSecrets, peerIds, type Secrets } from "./secrets.ts";
import { ServeProcess } from "./serve-process.ts";

/** The result of attacking one port of a node. */
export interface LiveReport {
  readonly name: string;
  readonly inputCount: number;
  readonly seconds: number;
  /** The memory of the process after a garbage collection, before and after the attacks. */
  readonly memoryBytes: readonly [before: number, after: number];
  /** The longest time that the node took to answer a health check, in milliseconds. */
  readonly healthMsMax: number;
}

/** The interval between health checks, in milliseconds. */
const askMs = 250;
/** How much more memory a node may hold after the attacks than before, in bytes. */
export const memoryGrowthMax: number = 128 * 1024 * 1024;

/** Runs one attack, and resolves with the number of inputs. `who` distinguishes the attackers. */
type Attack = (draw: Draw, who: number) => Promise<number>;

interface AttackSurface {
  readonly name: string;
  /** Its share of all inputs: small if each input needs its own connection. */
  readonly share: number;
  readonly attack: Attack;
}

/**
 * Attacks the ports of real processes, one of them without any protection, and one with TLS and tokens.
 * `inputCount` or `seconds` is the total for all of them. Rejects if a node dies, stops serving, or keeps
 * more memory than `memoryGrowthMax`.
 */
export async function attackLivePorts(
  extent: Extent,
  seed: number,
  onReport: (report: LiveReport) => void = () => {},
): Promise<LiveReport[]> {
  await using directory = await mkdtempDisposable(join(tmpdir(), "quorate-fuzz-"));
  const reports: LiveReport[] = [];
  const secrets = await makeSecrets(directory.path);
  for (const guard of [undefined, secrets]) {
    const home = join(directory.path, guard === undefined ? "plain" : "secure");
    const node = await ServeProcess.start(home, guard);
    try {
      for (const surface of frontsOf(node, guard)) {
        const report = await attackFront(node, surface, extent, seed + reports.length);
        reports.push(report);
        onReport(report);
      }
    } finally {
      await node.stop();
    }
  }
  return reports;
}

function frontsOf({ ports }: ServeProcess, secrets: Secrets | undefined): AttackSurface[] {
  const peers = { port: ports.peers };
  const http = { port: ports.http };
  // Each attacker acts as a different node, and is admitted as a guest, since the group does not know it.
  const asPeer =
    (transport: Transport): Attack =>
    (draw, who) =>
      attackPeerPort(draw, transport, who);
  const asClient =
    (transport: Transport, token?: string): Attack =>
    (draw) =>
      attackHttpPort(draw, transport, token);
  if (secrets === undefined) {
    return [
      { name: "peers, plain", share: 0.4, attack: asPeer(peers) },
      { name: "http, plain", share: 0.15, attack: asClient(http) },
    ];
  }
  const { peer, client } = secrets;
  const nobody = { ca: peer.ca };
  const all = asClient({ ...http, tls: peer }, client.token);
  const withoutToken = asClient({ ...http, tls: peer });
  return [
    { name: "peers, TLS, bytes below TLS", share: 0.01, attack: asPeer(peers) },
    { name: "peers, TLS, no certificate", share: 0.01, attack: asPeer({ ...peers, tls: nobody }) },
    { name: "peers, TLS, certificate", share: 0.28, attack: asPeer({ ...peers, tls: peer }) },
    { name: "http, TLS, bytes below TLS", share: 0.01, attack: asClient(http) },
    { name: "http, TLS, no certificate", share: 0.02, attack: asClient({ ...http, tls: nobody }) },
    { name: "http, TLS, certificate, no token", share: 0.02, attack: withoutToken },
    { name: "http, TLS, all", share: 0.1, attack: all },
  ];
}

async function attackFront(
  node: ServeProcess,
  { name, share, attack }: AttackSurface,
  extent: Extent,
  seed: number,
): Promise<LiveReport> {
  const before = await node.memoryBytes();
  const startMs = performance.now();
  let inputCount = 0;
  let healthMsMax = 0;
  const isOver = over(extent, share);
  const attackers = peerIds.map(async (who) => {
    const draw = newDraw(Math.imul(seed + 1, 0x9e37_79b1) ^ who);
    while (!isOver(inputCount)) {
      // `+= await` would overwrite what the other attackers count meanwhile.
      const count = await attack(draw, who);
      inputCount += count;
    }
  });
  const watch = (async (): Promise<void> => {
    while (!isOver(inputCount)) {
      healthMsMax = Math.max(healthMsMax, await node.healthMs());
      await new Promise((done) => setTimeout(done, askMs));
    }
  })();
  await Promise.all([...attackers, watch]);
  const seconds = (performance.now() - startMs) / 1000;
  await node.checkServes();
  const after = await node.memoryBytes();
  if (after - before > memoryGrowthMax) {
    throw new Error(`${name}: the node holds ${after} bytes, and held ${before} before`);
  }
  return { name, inputCount, seconds, memoryBytes: [before, after], healthMsMax };
}
