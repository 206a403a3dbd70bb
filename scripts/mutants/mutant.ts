/** The id of a row in the catalogue of pitfalls: a letter for the subject, and a number. */
export type RowId = `${"E" | "R" | "D" | "S" | "M" | "L" | "K" | "F" | "H"}${number}`;

/**
 * What a bug violates. ES: election safety. LC: leader completeness. LM: log matching. SMS: state machine
 * safety. LIN: linearizability. DUR: an acknowledged write is lost. CRASH: a node stops, or cannot start
 * again. LIVE: liveness. AVAIL: the group is unavailable for longer than necessary.
 */
export type Property = "ES" | "LC" | "LM" | "SMS" | "LIN" | "DUR" | "CRASH" | "LIVE" | "AVAIL";

/** A change to one source file. */
export interface Patch {
  /** The path of the file, relative to the root of the repository. */
  readonly file: string;
  /** The text to replace, which must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** A deliberate bug that the simulator or a named test must find. It is never shipped. */
export type Mutant = SimulatedMutant | TestedMutant;

interface Described {
  /** The first of its rows, followed by a name of a few words. Unique. */
  readonly id: string;
  /** The rows that it represents besides the one in its id. */
  readonly otherRows?: readonly RowId[];
  readonly property: Property;
  readonly patches: readonly Patch[];
  /** What it does wrong, and what happens as a result. */
  readonly why: string;
}

/** A bug that the simulator must find. */
export interface SimulatedMutant extends Described {
  /**
   * `core`: nodes and hosts in a synchronous world. `whole`: also replicas, the log and the wire format.
   * `store`: whole replicas that run the store. `users`: only those of its seeds that have users.
   * `witness`: groups with a witness. `voters`: only those of its seeds that aim at changes of the voters.
   */
  readonly level: "core" | "whole" | "store" | "users" | "witness" | "voters";
  /** The number of a search in `docs/internals/models.md` that must find it, too. */
  readonly explored: number | false;
}

/** A bug that no message and no crash can reveal, so that the tests of a package must find it. */
export interface TestedMutant extends Described {
  readonly level: "unit";
  /** The test files to run, relative to the root of the repository. */
  readonly tests: readonly string[];
}

/**
 * Whether a mutant need not be caught. That holds only if it makes a group slow or stuck and is left to the
 * simulator, which demands progress only of a healed cluster, within a generous time.
 */
export function maySurvive({ property, level }: Mutant): boolean {
  return level !== "unit" && (property === "LIVE" || property === "AVAIL");
}

/** The rows that a mutant represents, beginning with the one in its id. */
export function rowsOf({ id, otherRows = [] }: Mutant): readonly string[] {
  return [id.slice(0, id.indexOf("-")), ...otherRows];
}
