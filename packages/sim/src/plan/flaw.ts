/** Deliberate defects in every host of a run, to show that the checkers detect them. */
export const flaws = ["none", "lying-disk", "forgets-vote", "sends-early"] as const;

/**
 * A deliberate defect.
 *
 * - `lying-disk`: some writes are reported as durable, but never happen.
 * - `forgets-vote`: a crash loses the vote.
 * - `sends-early`: acknowledgements and votes are sent before the disk has what they promise.
 */
export type Flaw = (typeof flaws)[number];
