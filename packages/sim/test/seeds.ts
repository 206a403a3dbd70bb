import { sized } from "../../../scripts/suite/effort.ts";

/** Which seeds a swarm runs. */
export interface SeedChoice {
  /**
   * Short runs that together saw everything when they were chosen. If the code has changed so that they no
   * longer do, the swarm only takes longer.
   */
  readonly varied: readonly number[];
  /** With `THOROUGH=1`, all seeds from 1 to this one run as well. */
  readonly thoroughCount: number;
  readonly seedMax: number;
}

/** The varied seeds, and then the others from 1 on, for as long as anything is `unseen`. */
export function* seedsFor(
  unseen: ReadonlySet<string>,
  { varied, thoroughCount, seedMax }: SeedChoice,
): Generator<number> {
  yield* varied;
  const countMin = sized(0, 0, thoroughCount);
  for (let seed = 1; seed <= countMin || (unseen.size > 0 && seed <= seedMax); seed++) {
    if (!varied.includes(seed)) yield seed;
  }
}
