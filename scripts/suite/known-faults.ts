// The long tests that fail for a fault which is not mended yet. CONTRIBUTING.md says when to add one.
//
// A listed test stays as it is, and must fail in every run. Let it await the promise that rejects, since
// `.resolves` cuts the message short. An entry that names no existing test fails the second tier.

/** A long test that fails. */
export interface FailingTest {
  /** The path of its file, from the root of the repository. */
  readonly file: string;
  /** Its name, after those of its suites, as in `on hosts > a burst completes`. */
  readonly test: string;
  /** What the message of the failure must match. It should fit this fault, and no other. */
  readonly failure: RegExp;
  /** What is wrong with Quorate, in whole sentences. */
  readonly cause: string;
}

/** Each of these runs in the second tier, and fails it unless it fails as it is listed here. */
export const knownFaults: readonly FailingTest[] = [];
