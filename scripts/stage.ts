import { inspect } from "node:util";
import type { Ended } from "./child.ts";
import type { Progress } from "./progress.ts";

/** One thing that is checked. */
export interface Stage {
  /** One word, which `--only` accepts. */
  readonly name: string;
  /** Runs the check. If it throws, the check has failed. */
  readonly run: () => Promise<Verdict>;
}

/** The result of a check. */
export interface Verdict {
  readonly ok: boolean;
  /** Why it failed, or what it warns of; otherwise empty. */
  readonly details: string;
  /** The results of its tests, if it has any. Otherwise the check counts as one. */
  readonly tests?: Tally;
}

/** The verdict for the findings of a check: it passes if there are none. */
export function verdictOn(findings: readonly string[]): Verdict {
  return { ok: findings.length === 0, details: findings.join("\n") };
}

/** The verdict for child processes: all of them must succeed. */
export function verdictOf(children: readonly Ended[]): Verdict {
  const failed = children.filter((child) => !child.ok);
  const details = failed.map(({ output, how }) => `${output.trimEnd()}\n(the tool ${how})`);
  return { ok: failed.length === 0, details: details.join("\n") };
}

/** The number of passes, and the names of the failures. */
export interface Tally {
  readonly passed: number;
  readonly failures: readonly string[];
}

/** The sum of `tallies`. */
export function totalOf(tallies: readonly Tally[]): Tally {
  return {
    passed: tallies.reduce((sum, { passed }) => sum + passed, 0),
    failures: tallies.flatMap(({ failures }) => failures),
  };
}

/** Runs the stages in order, each to its end. Prints one line for each, and its details. */
export async function runStages(
  stages: Iterable<Stage>,
  print: (line: string) => void,
): Promise<Tally> {
  const tallies: Tally[] = [];
  for (const { name, run } of stages) {
    const before = performance.now();
    const { ok, details, tests } = await run().catch((error: unknown): Verdict => {
      return { ok: false, details: inspect(error) };
    });
    const seconds = ((performance.now() - before) / 1000).toFixed(1);
    const count = tests === undefined ? "" : `  ${tests.passed + tests.failures.length} tests`;
    print(`${ok ? "ok  " : "FAIL"} ${name.padEnd(12)} ${seconds.padStart(6)} s${count}`);
    if (details !== "") print(details.trimEnd().replace(/^/gm, "     "));
    tallies.push(tests ?? { passed: ok ? 1 : 0, failures: ok ? [] : [name] });
  }
  return totalOf(tallies);
}

/** The same `stages`, each of which advances `progress` by one step when it ends. */
export function counted(stages: readonly Stage[], progress: Progress): readonly Stage[] {
  return stages.map(({ name, run }) => ({
    name,
    run: () => run().finally(() => progress.advance()),
  }));
}

/**
 * The stages that the command line selects: all, or the named ones. Throws `RangeError` for an unknown name.
 */
export function chosenStages<Named extends Pick<Stage, "name">>(
  stages: readonly Named[],
  args: readonly string[],
): readonly Named[] {
  if (args.length === 0) return stages;
  const [flag, ...names] = args;
  const known = stages.map((stage) => stage.name);
  const unknown = names.filter((name) => !known.includes(name));
  if (flag !== "--only" || names.length === 0 || unknown.length > 0) {
    throw new RangeError(`usage: [--only STAGE…], where STAGE is one of: ${known.join(", ")}`);
  }
  return stages.filter((stage) => names.includes(stage.name));
}

/** The last line of every run. */
export function summary({ passed, failures }: Tally): string {
  return `${passed} passed, ${failures.length} failed`;
}
