import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { type Ended, run } from "../child.ts";
import { runStages, type Stage, type Tally, totalOf, type Verdict } from "../stage.ts";
import { runCommand, type TimedEnd } from "./command.ts";
import { type Ledger, skipReason } from "./ledger.ts";
import type { TierStage } from "./plan.ts";
import { provide } from "./tools.ts";

/** How to run a tier. */
export interface TierOptions {
  /** Whether to keep the passes of the stages whose inputs have not changed. */
  readonly resumes: boolean;
  /** Whether to skip the stages whose passes the repository records. */
  readonly skips: boolean;
  /** Whether the stages record the time of each of their tests. */
  readonly timesTests: boolean;
  readonly print: (line: string) => void;
}

const progressIntervalMs = 30_000;
const shownLineCount = 200;

/**
 * Runs `stages`, and goes on after any failure but that of the build. Kept passes count in the tally, and
 * skipped stages do not.
 */
export async function runTier(
  stages: readonly TierStage[],
  ledger: Ledger,
  { resumes, skips, timesTests, print }: TierOptions,
): Promise<Tally> {
  const { results } = ledger;
  const open = stages.filter(
    (stage) => !resumes || stage.lane === "build" || !ledger.hasPassed(stage),
  );
  const skipped = open.filter((stage) => skips && ledger.maySkip(stage));
  const due = open.filter((stage) => !skipped.includes(stage));
  // After an interruption, the result of an earlier run must not pass for one of this run.
  for (const { name } of open) results.set(name);
  for (const { name } of skipped) print(`skip ${name}: ${skipReason}`);
  const described = await run("git", ["describe", "--always", "--dirty", "--exclude=*"]);
  const commit = described.ok ? described.output.trim() : "unknown";
  let begunCount = 0;

  async function runOne(stage: TierStage): Promise<Verdict> {
    const { name } = stage;
    const label = `[${++begunCount} of ${due.length}] ${name}`;
    const before = performance.now();
    const seconds = (): number => Math.round((performance.now() - before) / 1000);
    print(`${label} begins`);
    rmSync(results.timesOf(name), { force: true });
    const env = { ...stage.env, ...(timesTests && { TIMES: results.timesOf(name) }) };
    const ended = await attempt({ ...stage, env }, results.logOf(name), (line) =>
      print(`${label}, ${seconds()} s: ${line}`),
    );
    const tests = tallyIn(name, ended);
    const { processorSeconds } = ended;
    ledger.record(stage, { commit, seconds: seconds(), processorSeconds, ...tests });
    const ok = tests.failures.length === 0;
    return { ok, tests, details: ok ? "" : lastLines(ended.output, shownLineCount) };
  }

  const lane = (wanted: TierStage["lane"]): Stage[] =>
    due
      .filter((stage) => stage.lane === wanted)
      .map((stage) => ({ name: stage.name, run: () => runOne(stage) }));

  const built = await runStages(lane("build"), print);
  if (built.failures.length > 0) return built;
  const withProcesses = [runStages(lane("waits"), print), runStages(lane("beside"), print)];
  // Some stages that compute use only one core, so two of them run at a time once nothing else does.
  const computing = lane("computes").values();
  await Promise.all([
    runStages(computing, print),
    Promise.all(withProcesses).then(() => runStages(computing, print)),
  ]);
  await runStages(lane("alone"), print);
  return totalOf(
    stages
      .filter((stage) => !skipped.includes(stage))
      .map(({ name }) => results.get(name) ?? { passed: 0, failures: [name] }),
  );
}

async function attempt(
  stage: TierStage,
  log: string,
  show: (line: string) => void,
): Promise<TimedEnd> {
  writeFileSync(log, "installing what it needs\n");
  const timer = setInterval(
    () => show(lastLines(readFileSync(log, "utf8"), 1)),
    progressIntervalMs,
  );
  try {
    const env = { ...(await provide(stage.needs ?? [])), ...stage.env };
    return await runCommand({ ...stage, env }, log);
  } catch (error) {
    writeFileSync(log, String(error));
    return {
      ok: false,
      how: "could not begin",
      output: String(error),
      processorSeconds: undefined,
    };
  } finally {
    clearInterval(timer);
  }
}

/** A command that does not end with its counts is counted as one check. */
function tallyIn(name: string, { ok, how, output }: Ended): Tally {
  const [, passed = ok ? 1 : 0, failed = 0] =
    /^(\d+) passed, (\d+) failed$/.exec(lastLines(output, 1)) ?? [];
  const named =
    Number(failed) === 0 ? [] : (output.match(/(?<=^FAIL ).*/gm) ?? []).slice(-Number(failed));
  const length = Math.max(Number(failed), ok ? 0 : 1);
  return {
    passed: Number(passed),
    failures: Array.from({ length }, (_, at) => `${name}: ${named[at] ?? how}`),
  };
}

function lastLines(text: string, count: number): string {
  return text.trimEnd().split("\n").slice(-count).join("\n");
}
