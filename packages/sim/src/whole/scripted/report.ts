/** Receives every line of a trace. */
export type Writer = ((line: string) => void) | undefined;

/** The result of one run through episodes. */
export interface RunReport {
  /** The hash of the run, which is the same for all runs of its plan. */
  readonly hash: string;
  readonly eventCount: number;
  /** How much simulated time passed, in ticks of 100 ms. */
  readonly tickCount: number;
  /** How often each fault and each event occurred. */
  readonly coverage: ReadonlyMap<string, number>;
}
