import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { node, programs } from "./project.ts";

/** An application that calls programs/witnessed.cjs. */
export interface Witnessed {
  /** The arguments of Node.js. */
  readonly args: readonly string[];
  /** How it ends. With `wait`, it needs a `signal`. */
  readonly end: "exit" | "throw" | "reject" | "close" | "wait";
  /** @default the folder of the witness */
  readonly folder?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** A route at `PORT` that makes it call witnessed.cjs, if it does not do so by itself. */
  readonly route?: string;
  /** Is sent once the witness has joined. */
  readonly signal?: NodeJS.Signals;
  /** Whether it prints nothing that varies. Then it must end and print as it does without a store. */
  readonly isPlain?: true;
  /** Whether its lead must be free afterwards. */
  readonly freesLead?: true;
}

/** How a witnessed application has ended. */
export interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Returns both streams of `outcome` as one text. */
export function printedBy(outcome: Outcome | undefined): string {
  return outcome === undefined ? "" : outcome.stdout + outcome.stderr;
}

/** Adds the witness, and the applications for it, to the project in `folder`. */
export function addWitness(folder: string): void {
  const common = ["witness.mjs", "witnessed.cjs", "application.mjs"];
  for (const name of common) {
    copyFileSync(join(programs, "../../programs", name), join(folder, name));
  }
  for (const name of [
    "witnesses.mjs",
    "threaded.cjs",
    "threaded.jest.cjs",
    "threaded.vitest.mjs",
  ]) {
    copyFileSync(join(programs, name), join(folder, name));
  }
}

/**
 * Runs `applications` side by side. Rejects unless the member of each answers its group while the
 * application blocks, and leaves when it ends. `addWitness` must have prepared `folder`.
 */
export async function witness(
  folder: string,
  applications: readonly Witnessed[],
): Promise<readonly Outcome[]> {
  const printed = await node(folder, "witnesses.mjs", JSON.stringify(applications));
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- witnesses.mjs prints them
  return JSON.parse(printed) as Outcome[];
}
