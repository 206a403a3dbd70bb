import { SimFailure } from "../../world/simulate.ts";

/** The result of one run through episodes. */
export interface EpisodeRun<Kind> {
  /** The same for all runs of a plan. */
  readonly hash: string;
  readonly eventCount: number;
  /** How much simulated time passed, in ticks of 100 ms. */
  readonly tickCount: number;
  readonly coverage: ReadonlyMap<Kind, number>;
}

/** Receives every line of a trace. */
export type Writer = ((line: string) => void) | undefined;

/** How many lines of its trace a failure includes. */
const tailLineCount = 40;

/** Runs a seed. If it fails, runs it again for its trace, and throws `SimFailure`. */
export async function runExplained<Run>(
  { service, seed, writer }: { service: string; seed: number; writer: Writer },
  run: (writer: Writer) => Promise<Run>,
): Promise<Run> {
  try {
    return await run(writer);
  } catch (failure) {
    const lines: string[] = [];
    const again = await run((line) => lines.push(line)).catch(String);
    const message = [
      `seed ${seed}: ${String(failure)}`,
      ...(again === String(failure)
        ? []
        : ["and not again when repeated: the simulation is not deterministic"]),
      ...lines.slice(-tailLineCount),
      `repeat it with: npm run sim -- --level whole --service ${service} --seed ${seed} --print`,
    ].join("\n");
    throw new SimFailure(seed, message, failure);
  }
}
