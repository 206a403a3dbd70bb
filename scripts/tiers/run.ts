import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Ended } from "../child.ts";
import { runStages, type Stage, summary, type Tally, type Verdict } from "../stage.ts";
import { runCommand, type TimedEnd } from "./command.ts";
import type { TierStage } from "./plan.ts";
import { provide } from "./tools.ts";

/** The run of a stage. It has passed if it has no failures. */
export interface Result extends Tally {
  readonly name: string;
  readonly seconds: number;
  /** The processor time of the stage's processes; undefined if the stage has not ended by itself. */
  readonly processorSeconds: number | undefined;
}

const progressIntervalMs = 30_000;
const shownLineCount = 200;

/**
 * Runs `stages`, and goes on after any failure but that of the build. Each stage leaves its output in `folder`
 * as STAGE.log, and the times of its tests as STAGE.tsv.
 */
export async function runTier(
  stages: readonly TierStage[],
  folder: string,
  print: (line: string) => void,
): Promise<readonly Result[]> {
  mkdirSync(folder, { recursive: true });
  const results: Result[] = [];
  let begunCount = 0;

  async function runOne(stage: TierStage): Promise<Verdict> {
    const { name } = stage;
    const label = `[${++begunCount} of ${stages.length}] ${name}`;
    const before = performance.now();
    const seconds = (): number => Math.round((performance.now() - before) / 1000);
    print(`${label} begins`);
    const env = { ...stage.env, TIMES: join(folder, `${name}.tsv`) };
    rmSync(env.TIMES, { force: true });
    const ended = await attempt({ ...stage, env }, join(folder, `${name}.log`), (line) =>
      print(`${label}, ${seconds()} s: ${line}`),
    );
    const tests = tallyIn(name, ended);
    results.push({ name, seconds: seconds(), processorSeconds: ended.processorSeconds, ...tests });
    const ok = tests.failures.length === 0;
    return { ok, tests, details: ok ? "" : lastLines(ended.output, shownLineCount) };
  }

  const lane = (wanted: TierStage["lane"]): Stage[] =>
    stages
      .filter((stage) => stage.lane === wanted)
      .map((stage) => ({ name: stage.name, run: () => runOne(stage) }));

  const built = await runStages(lane("build"), print);
  if (built.failures.length > 0) return results;
  const withProcesses = [runStages(lane("waits"), print), runStages(lane("beside"), print)];
  // Some stages that compute use only one core, so two of them run at a time once nothing else does.
  const computing = lane("computes").values();
  await Promise.all([
    runStages(computing, print),
    Promise.all(withProcesses).then(() => runStages(computing, print)),
  ]);
  await runStages(lane("alone"), print);
  return results;
}

/** The table of `results`, with a row for each. */
export function tableOf(results: readonly Result[]): string {
  const rows = results.map((result) => {
    const verdict = result.failures.length === 0 ? "ok  " : "FAIL";
    const wall = `${result.seconds} s`.padStart(7);
    const processor = `${result.processorSeconds ?? "?"} s`.padStart(9);
    return `${verdict} ${result.name.padEnd(20)} ${wall}  ${processor}  ${summary(result)}`;
  });
  return [`     ${"stage".padEnd(20)}    wall  processor`, ...rows].join("\n");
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
