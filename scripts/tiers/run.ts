import { readFileSync, writeFileSync } from "node:fs";
import { type Ended, run } from "../child.ts";
import { runStages, type Tally, totalOf, type Verdict } from "../stage.ts";
import { runCommand } from "./command.ts";
import type { TierStage } from "./plan.ts";
import type { Results } from "./results.ts";
import { provide } from "./tools.ts";

/** How to run a tier. */
export interface TierOptions {
  /** Whether to keep the results of the stages that have passed, at whichever commit. */
  readonly resumes: boolean;
  readonly print: (line: string) => void;
}

const progressIntervalMs = 30_000;
const shownLineCount = 200;

/** Runs `stages`, and goes on after any failure but that of the build. Kept results count in the tally. */
export async function runTier(
  stages: readonly TierStage[],
  results: Results,
  { resumes, print }: TierOptions,
): Promise<Tally> {
  const due = stages.filter(
    ({ name, lane }) => !resumes || lane === "build" || results.get(name)?.failures.length !== 0,
  );
  // After an interruption, the result of an earlier run must not pass for one of this run.
  for (const { name } of due) results.set(name);
  const described = await run("git", ["describe", "--always", "--dirty", "--exclude=*"]);
  const commit = described.ok ? described.output.trim() : "unknown";
  let begunCount = 0;

  async function runOne(stage: TierStage): Promise<Verdict> {
    const { name } = stage;
    const label = `[${++begunCount} of ${due.length}] ${name}`;
    const before = performance.now();
    const seconds = (): number => Math.round((performance.now() - before) / 1000);
    print(`${label} begins`);
    const ended = await attempt(stage, results.logOf(name), (line) =>
      print(`${label}, ${seconds()} s: ${line}`),
    );
    const tests = tallyIn(name, ended);
    results.set(name, { commit, seconds: seconds(), ...tests });
    const ok = tests.failures.length === 0;
    return { ok, tests, details: ok ? "" : lastLines(ended.output, shownLineCount) };
  }

  function runLane(wanted: TierStage["lane"]): Promise<Tally> {
    const own = due.filter(({ lane }) => lane === wanted);
    return runStages(
      own.map((stage) => ({ name: stage.name, run: () => runOne(stage) })),
      print,
    );
  }

  const built = await runLane("build");
  if (built.failures.length > 0) return built;
  await Promise.all([runLane("waits"), runLane("beside").then(() => runLane("computes"))]);
  await runLane("alone");
  return totalOf(stages.map(({ name }) => results.get(name) ?? { passed: 0, failures: [name] }));
}

async function attempt(
  stage: TierStage,
  log: string,
  show: (line: string) => void,
): Promise<Ended> {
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
    return { ok: false, how: "could not begin", output: String(error) };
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
