import { CoreGroup } from "../src/core-group.ts";
import { AllocationMeter, type Allocations } from "./allocation-meter.ts";

/** A group of cores, and its workload while allocations are counted. */
export interface CoreSetting {
  readonly voters: number;
  /** How many commands are proposed before all pending work is done. */
  readonly perReady: number;
}

/** The maximum number of such rounds, and of entries, before the count, for the compiler. */
const warmUp = { roundsMax: 10_000, entriesMax: 64_000 };
const countedRounds = 100;
const repeatCount = 6;

/**
 * The allocations of a whole group of cores per entry, not including the command itself: the minimum of
 * several counts. The others may include allocations that are not due to the entries, because the compiler
 * has not finished yet, or an array has grown.
 */
export function coreAllocations({ voters, perReady }: CoreSetting): Allocations {
  const group = new CoreGroup(voters);
  const leader = group.elect();
  const data = new Uint8Array(16);
  const run = (rounds: number): void => {
    for (let round = 0; round < rounds; round++) {
      for (let i = 0; i < perReady; i++) leader.propose(data);
      group.settle();
    }
  };
  run(Math.min(warmUp.roundsMax, Math.ceil(warmUp.entriesMax / perReady)));
  const counts = Array.from({ length: repeatCount }, () => {
    const meter = new AllocationMeter();
    run(countedRounds);
    return meter.stop();
  });
  const entries = countedRounds * perReady;
  return {
    objects: Math.min(...counts.map(({ objects }) => objects)) / entries,
    bytes: Math.min(...counts.map(({ bytes }) => bytes)) / entries,
  };
}
