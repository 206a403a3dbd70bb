import { fileURLToPath } from "node:url";
import type { Figure } from "../figure.ts";
import { log, reportShare } from "../progress.ts";
import { type CoreSample, type CoreSetting, sampleCore } from "./core-sample.ts";
import { buildPeers, goProgram, type Peer, type PeerProgram, rustProgram } from "./peer-builds.ts";
import { figureBeside, type PeerFigures, reasonOf, type Sampled } from "./peer-figures.ts";

/** The systems that are compared with the product's core. */
export const corePeers: readonly Peer[] = [
  { name: "etcd/raft 3.7.0", build: goProgram("core-etcd") },
  { name: "raft-rs 0.7.0", build: rustProgram("core-raft-rs") },
];

/** A program that is measured, with its samples so far. */
interface Competitor extends Omit<Peer, "build"> {
  readonly program: PeerProgram;
  readonly samples: Map<Setting, CoreSample[]>;
}

type Setting = Omit<CoreSetting, "entries">;

/** The minimum size of a sample in batches, and the size of the first one. */
const trialBatches = 1000;

const settings: readonly Setting[] = [
  { voters: 3, bytes: 16, batch: 1 },
  { voters: 3, bytes: 16, batch: 64 },
  { voters: 3, bytes: 256, batch: 64 },
];

/**
 * Measures committed entries per second for the product's core and for others. Each sample is taken in a
 * separate process, and takes about `seconds` of work. The programs take turns, so that other work on the
 * machine affects all of them equally.
 */
export async function measureCorePeers(rounds: number, seconds: number): Promise<PeerFigures> {
  const { built, missing: notBuilt } = await buildPeers(corePeers, log);
  const missing = [...notBuilt];
  const peers = built.map(({ peer, program }): Competitor => ({
    ...peer,
    program,
    samples: new Map(),
  }));
  const product = newProduct();
  // The first round only determines how large the samples must be.
  for (let round = 0; round <= rounds; round++) {
    reportShare(round / (rounds + 1));
    for (const setting of settings) {
      log(`round ${round} of ${rounds}: ${settingName(setting)}`);
      await take(product, setting, seconds);
      for (const peer of [...peers]) {
        try {
          await take(peer, setting, seconds);
        } catch (error) {
          missing.push({ name: peer.name, reason: reasonOf(error) });
          peers.splice(peers.indexOf(peer), 1);
        }
      }
    }
  }
  return { figures: settings.flatMap((setting) => figuresOf(setting, product, peers)), missing };
}

/** The product's core, run in the same way as its peers. */
function newProduct(): Competitor {
  const script = fileURLToPath(new URL("core-process.ts", import.meta.url));
  const program = { command: process.execPath, args: [script] };
  return { name: "Quorate", program, samples: new Map() };
}

function settingName({ voters, bytes, batch }: Setting): string {
  return `core only, ${voters} voters, ${bytes} B, ${batch} per Ready`;
}

/**
 * Takes one sample, and stores it. Its size is chosen so that it takes `seconds` of processor time, judging
 * by the previous sample. On a busy machine, a short sample gets a larger share of the processor than a long
 * one.
 */
async function take(
  { program, samples }: Competitor,
  setting: Setting,
  seconds: number,
): Promise<void> {
  const taken = samples.get(setting) ?? [];
  const { batch } = setting;
  const before = taken.at(-1) ?? { entries: trialBatches * batch, cpuSeconds: seconds };
  // The measured time of a very short sample may be zero.
  const rate = before.entries / Math.max(before.cpuSeconds, 0.001);
  const entries = Math.max(trialBatches, Math.round((rate * seconds) / batch)) * batch;
  const sample = await sampleCore(program, { ...setting, entries });
  samples.set(setting, [...taken, sample]);
}

/** The rate by processor time, which hardly depends on other work. */
function figuresOf(
  setting: Setting,
  product: Competitor,
  peers: readonly Competitor[],
): readonly Figure[] {
  const sampled = ({ name, samples }: Competitor): Sampled<CoreSample> => ({
    name,
    samples: (samples.get(setting) ?? []).slice(1),
  });
  const own = sampled(product);
  const others = peers.map(sampled);
  const what = { group: "throughput", name: settingName(setting), better: "more" } as const;
  const byCost = { ...what, unit: "entries/processor s" };
  return [figureBeside(byCost, ({ entries, cpuSeconds }) => entries / cpuSeconds, own, others)];
}
