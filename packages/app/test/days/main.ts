// The command `npm run days`, which scripts/days.ts bundles and starts.
import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { asError } from "@quorate/core";
import { releases } from "../../../../scripts/processes/released.ts";
import { Progress } from "../../../../scripts/progress.ts";
import * as present from "./build.ts";
import { calibrateOn, chanceFailureCountMax } from "./calibration.ts";
import { type Candidate, checkDay, describeCandidate } from "./check.ts";
import { describeDay } from "./describe.ts";
import { dayOf, namedDays } from "./keys.ts";
import { lastRelease, releasedBuild } from "./releases.ts";
import { type Checked, conclude } from "./run.ts";
import { releasedVersion, versionOf } from "./version.ts";

const usage = `Usage: npm run days -- [DAYS…] [--new N] [--kind KIND] [--jobs N]
                        [--tree PATH] [--release VERSION] [--calibrate]

Plays ordinary and bad days in virtual time, and reports where Quorate is wrong, or worse than ${lastRelease}.

  DAYS               kinds with seeds, such as ordinary:7 or bad:1-100, names of days, or "named"
                     for all that have a name. A seed alone is an ordinary day without reads
                     and stalls, and bad:7/3 is the third replay of bad:7. A single day is
                     described in full. Only ranges and new days go into the sum over all days
  --new N            N days from a random seed on, ordinary and bad ones in turn
  --kind KIND        makes all new days ordinary, or bad
  --jobs N           how many threads play (1)
  --tree PATH        judges the source of another checkout, which needs its node_modules
  --release VERSION  judges a release from 0.8.0 on in place of the source
  --calibrate        compares the last release with itself under other seeds, in 20 runs

Named days: ${Object.keys(namedDays).join(", ")}`;

interface Choice {
  readonly key: string;
  /** Whether the day is part of a random sample. Days that somebody has chosen would bias the sums. */
  readonly isSampled: boolean;
}

/** What a thread is to do. */
interface Task {
  readonly release: string | undefined;
  readonly isCalibration: boolean;
  readonly choices: readonly Choice[];
  /** How many of the days the threads have taken. They share this number. */
  readonly takenCount: Int32Array;
}

/** What a thread reports of each day. */
interface Report {
  readonly description: readonly string[];
  /** The verdict for each run. Only a calibration has more than one. */
  readonly runs: readonly Checked[];
}

async function reportOn(
  choice: Choice,
  { release, isCalibration, choices }: Task,
): Promise<Report> {
  const day = dayOf(choice.key);
  if (isCalibration) {
    const verdicts = await calibrateOn(day);
    return { description: [], runs: verdicts.map((verdict) => ({ ...choice, ...verdict })) };
  }
  const judged = release === undefined ? versionOf(present) : releasedVersion(release);
  const runs = [{ ...choice, ...(await checkDay(day, { judged, isSummed: choice.isSampled })) }];
  if (choices.length > 1) return { description: [], runs };
  const build = release === undefined ? present : await releasedBuild(release);
  const description = await describeDay(build, day).catch((error: unknown) => [
    asError(error).message,
  ]);
  return { description, runs };
}

async function work(task: Task): Promise<void> {
  const take = (): Choice | undefined => task.choices[Atomics.add(task.takenCount, 0, 1)];
  for (let choice = take(); choice !== undefined; choice = take()) {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- This is no window.
    parentPort?.postMessage(await reportOn(choice, task));
  }
}

function choicesOf(word: string): Choice[] {
  if (word === "named") return Object.keys(namedDays).flatMap(choicesOf);
  const [, kind = "", first, last] = /^(ordinary:|bad:)?(\d{1,15})-(\d{1,15})$/.exec(word) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (length > 0) return sampleOf(length, Number(first), () => kind);
  dayOf(word);
  return [{ key: word, isSampled: false }];
}

function newChoices(count: number, kind: string | undefined): Choice[] {
  const first = Math.floor(Math.random() * 2 ** 31);
  return sampleOf(count, first, (offset) => `${kind ?? (offset % 2 === 0 ? "ordinary" : "bad")}:`);
}

function sampleOf(length: number, first: number, prefixAt: (offset: number) => string): Choice[] {
  return Array.from({ length }, (_, offset) => ({
    key: `${prefixAt(offset)}${first + offset}`,
    isSampled: true,
  }));
}

function oneOf<Word extends string>(words: readonly Word[], given?: string): Word | undefined {
  const word = words.find((each) => each === given);
  if (word !== given) throw new TypeError(`${given} is not one of ${words.join(", ")}`);
  return word;
}

function countOf(text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text)) throw new TypeError(`${text} is no positive number`);
  return Number(text);
}

/** Throws a `TypeError` if the arguments make no sense. */
function parseCommandLine(): Task & { readonly jobCount: number } {
  const [text, calibrate] = [{ type: "string" }, { type: "boolean" }] as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { new: text, kind: text, jobs: text, tree: text, release: text, calibrate },
  });
  const choices = positionals.flatMap(choicesOf);
  const kind = oneOf(["ordinary", "bad"], values.kind);
  if (values.new !== undefined) choices.push(...newChoices(countOf(values.new), kind));
  else if (kind !== undefined) throw new TypeError("--kind needs --new");
  if (choices.length === 0) throw new TypeError("say which days to play");
  const isCalibration = values.calibrate === true;
  if (isCalibration && (values.release ?? values.tree) !== undefined) {
    throw new TypeError("--calibrate always plays the last release");
  }
  return {
    choices,
    isCalibration,
    takenCount: new Int32Array(new SharedArrayBuffer(4)),
    release: oneOf(
      releases().map(({ version }) => version),
      values.release,
    ),
    jobCount: Math.min(choices.length, countOf(values.jobs ?? "1")),
  };
}

function wordFor({ score }: Candidate): string {
  if (score === undefined) return "shared";
  return score.isConfirmed ? "harm" : "unconfirmed";
}

/** Plays the days on threads, and resolves with the checked days of each run. */
async function playAll(task: Task, jobCount: number): Promise<Checked[][]> {
  const progress = new Progress("days", task.choices.length);
  const runs: Checked[][] = [];
  function onReport(report: Report): void {
    for (const line of report.description) progress.print(line);
    for (const [run, checked] of report.runs.entries()) {
      (runs[run] ??= []).push(checked);
      const { key, wrongResults, candidates } = checked;
      for (const { name, detail } of wrongResults) {
        progress.print(`day ${key}: wrong: ${name}: ${detail}`);
      }
      for (const candidate of candidates) {
        const word = wordFor(candidate);
        if (task.isCalibration && word !== "harm") continue;
        progress.print(`day ${key}: ${word}: ${describeCandidate(candidate)}`);
      }
    }
    progress.advance();
  }
  const threads = Array.from({ length: jobCount }, () => {
    const thread = new Worker(new URL(import.meta.url), { workerData: task });
    thread.on("message", onReport);
    return new Promise((resolve, reject) => thread.on("exit", resolve).on("error", reject));
  });
  await Promise.all(threads);
  progress.end();
  return runs;
}

function hasRunPassed(days: readonly Checked[]): boolean {
  const { lines, failures } = conclude(days);
  for (const line of [...lines, ...failures]) console.log(line);
  if (failures.length > 0 && days.length > 1) console.log("To see a day: npm run days -- DAY");
  return failures.length === 0;
}

function hasCalibrationPassed(runs: readonly (readonly Checked[])[]): boolean {
  const conclusions = runs.map((days) => conclude(days));
  for (const [run, { lines, failures }] of conclusions.entries()) {
    console.log(`run ${run + 1}: ${[lines[0], ...failures].join(" ")}`);
  }
  const failedCount = conclusions.filter(({ failures }) => failures.length > 0).length;
  console.log(`${runs.length - failedCount} of ${runs.length} runs have passed.`);
  return failedCount <= chanceFailureCountMax;
}

async function main(): Promise<number> {
  let commandLine;
  try {
    commandLine = parseCommandLine();
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    console.error(`${error.message}\n\n${usage}`);
    return 2;
  }
  const { jobCount, ...task } = commandLine;
  // Without this line, a run that is killed could not be repeated.
  if (task.choices.length > 1) console.log(`The last day is ${task.choices.at(-1)?.key}.`);
  const runs = await playAll(task, jobCount);
  const hasPassed = task.isCalibration ? hasCalibrationPassed(runs) : hasRunPassed(runs.flat());
  return hasPassed ? 0 : 1;
}

if (isMainThread) process.exitCode = await main();
// oxlint-disable-next-line typescript/no-unsafe-argument -- The main thread has passed a task.
else await work(workerData);
