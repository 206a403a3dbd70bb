import { ProcessGroup } from "./group.ts";

/** The sizes that a load may have, such as its requests a second, or its number of groups. */
export interface LoadRange {
  /** The smallest load that still shows what the test is about. A machine that cannot carry it fails. */
  readonly min: number;
  readonly max: number;
  /** The speed from which a machine carries `max` with headroom. An idle core of 2 GHz has about 1. */
  readonly speedForMax: number;
}

/**
 * The work by which the machine is measured. It uses nothing of Quorate, since a product that has become
 * slower would otherwise lower the load under which it is tested.
 */
const work = `
  let entries = Array.from({ length: 1000 }, (_, index) => ({ index, key: "key " + index }));
  for (let round = 0; round < 300; round++) entries = JSON.parse(JSON.stringify(entries));`;
/** How long a process with that work takes at the speed 1, in milliseconds. */
const workMs = 250;

/**
 * Has the machine carry a fixed amount of work, and resolves with a whole number in `range` that is in
 * proportion to its speed. That speed depends on all else that runs, so call this just before each load.
 */
export async function carriedLoad({ min, max, speedForMax }: LoadRange): Promise<number> {
  const env = { NODE_OPTIONS: undefined, NODE_EXTRA_CA_CERTS: undefined };
  const speed = await ProcessGroup.with(async (processes) => {
    const startMs = performance.now();
    const { status } = await processes.node(["--eval", work], { env }).exited;
    if (status !== 0) throw new Error(`the machine could not be measured: ${processes.log}`);
    return workMs / (performance.now() - startMs);
  });
  return Math.max(min, Math.min(max, Math.round((max * speed) / speedForMax)));
}
