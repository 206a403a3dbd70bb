import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { decodeText, messageOf } from "@quorate/core";
import { historyTextMax, ScenarioError, serviceOfScenario } from "@quorate/sim";
import { runCampaign, type Tally } from "../campaigns/campaign.ts";
import { FailureList, isSameRun } from "../campaigns/failure-list.ts";
import { FailureReport, firstLine } from "../campaigns/failure-report.ts";
import {
  kindsOf,
  levelOf,
  playText,
  runSeed,
  shrinkSeed,
  type Viewer,
} from "../campaigns/level.ts";
import {
  isBuiltIn,
  type MoreServices,
  type SimSettings,
  type Simulations,
  type Subject,
} from "../campaigns/settings.ts";
import { TraceFiles } from "../campaigns/trace-files.ts";
import { showPage } from "../dashboard/show.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { withOutput } from "../shell/files.ts";
import { readInput } from "../shell/input.ts";
import { print } from "../shell/output.ts";

/** Runs one seed, a scenario, or a campaign, and reports the result. */
export async function simCommand(settings: SimSettings, more?: MoreServices): Promise<number> {
  const simulations: Simulations = more?.simulations ?? new Map();
  const { seed, replay, trace, tla } = settings;
  const isOne = seed !== undefined || replay !== undefined;
  for (const name of ["print", "open"] as const) {
    if (settings[name] !== true || isOne) continue;
    throw new CommandError(`--${name} needs a single seed or scenario`, exitStatus.usage);
  }
  const scenario = replay && decodeText(await readInput(replay, historyTextMax));
  const level = scenario === undefined ? settings.level : levelOf(scenario);
  if ((trace ?? tla) !== undefined && (level !== "core" || !isOne)) {
    const what = "--trace and --tla need a single seed or scenario of the core level";
    throw new CommandError(what, exitStatus.usage);
  }
  if (settings.service !== undefined && level !== "whole") {
    throw new CommandError("--service needs --level whole", exitStatus.usage);
  }
  if (settings.failures === "-" || (trace === "-" && tla === "-")) {
    throw new CommandError("standard output takes one of --trace and --tla, and not --failures");
  }
  if (!isOne) return campaign(simulations, settings, more?.worker);
  if (settings.open === true) return show(simulations, settings, scenario);
  return withOutput(tla === "-" ? tla : trace, async (path) => {
    const files = new TraceFiles(tla === "-" ? { trace, tla: path } : { trace: path, tla });
    const viewer: Viewer = settings.print === true ? { writer: print, files } : { files };
    try {
      if (scenario === undefined) return await runOne(simulations, seed ?? 0, settings, viewer);
      return await replayScenario(simulations, replay ?? "", scenario, viewer);
    } finally {
      files.close();
    }
  });
}

/** Leads to the dashboard, which runs a seed by itself. A scenario is tried first. */
async function show(
  simulations: Simulations,
  settings: SimSettings,
  scenario: string | undefined,
): Promise<number> {
  const { seed, level, service, replay: path = "" } = settings;
  const named = serviceOfScenario(scenario ?? "") ?? service;
  if (named !== undefined && !isBuiltIn(named)) {
    throw new CommandError(`the dashboard does not show ${named}: use --print`, exitStatus.usage);
  }
  if (scenario === undefined) {
    return showPage({ open: true, view: { seed, level, service: named } });
  }
  await replayScenario(simulations, path, scenario, {});
  return showPage({ open: true, file: { path, bytes: Buffer.from(scenario) } });
}

async function runOne(
  simulations: Simulations,
  seed: number,
  settings: SimSettings,
  viewer: Viewer,
): Promise<number> {
  const { level, service, shrink, failures, tla } = settings;
  const subject = { level, service };
  try {
    const { hash, eventCount, tickCount } = await runSeed(simulations, subject, seed, viewer);
    print(`seed ${seed}: ${eventCount} events in ${tickCount} ticks, hash ${hash}`);
    return exitStatus.ok;
  } catch (error) {
    if (error instanceof CommandError) throw error;
    if (tla !== undefined) {
      print(
        `${messageOf(error)}\n--tla turned pre-vote off: without --tla, the seed gives another run`,
      );
      return exitStatus.failed;
    }
    const report = new FailureReport(subject, new FailureList(failures), print);
    report.tell(seed, messageOf(error));
    const text = shrink ? await shrinkSeed(simulations, subject, seed) : undefined;
    if (text !== undefined) report.keep(seed, text);
    return exitStatus.failed;
  }
}

async function replayScenario(
  simulations: Simulations,
  path: string,
  text: string,
  viewer: Viewer,
): Promise<number> {
  try {
    const { outcome, expect, message } = await playText(simulations, text, viewer);
    if (message !== undefined) print(message);
    print(`${path}: ${outcome}, expected ${expect}`);
    return outcome === expect ? exitStatus.ok : exitStatus.failed;
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    throw new CommandError(`${path}: ${error.message}`, exitStatus.usage);
  }
}

async function campaign(
  simulations: Simulations,
  settings: SimSettings,
  worker: URL | undefined,
): Promise<number> {
  const { level, service, minutes, jobs, failures, shrink } = settings;
  const subject = { level, service };
  const list = new FailureList(failures);
  // Searches somewhere new every time, unless seeds are given; a seed that fails is printed.
  const anywhere = { first: Math.floor(Math.random() * 2 ** 40), last: Number.POSITIVE_INFINITY };
  const range = settings.seeds ?? (minutes === undefined ? { first: 1, last: 1000 } : anywhere);
  const stop = new AbortController();
  const onInterrupt = (): void => stop.abort();
  process.once("SIGINT", onInterrupt);
  const lengthMs = minutes === undefined ? Number.POSITIVE_INFINITY : minutes * 60_000;
  const kinds = kindsOf(simulations, subject);
  const progress = new Progress(subject, kinds, range.last - range.first + 1, lengthMs);
  const report = new FailureReport(subject, list, (text) => {
    progress.clear();
    print(text);
  });
  // Without this line, a campaign that hangs or is killed could not be repeated.
  if (range === anywhere) process.stderr.write(`the campaign begins with seed ${range.first}\n`);
  try {
    const failing = await tryAgain(simulations, subject, list, stop.signal);
    const tally = await runCampaign({
      subject,
      worker,
      ...range,
      without: failing,
      lengthMs,
      jobCount: jobs,
      shrinks: shrink,
      signal: stop.signal,
      onFailure: (seed, message) => report.tell(seed, message),
      onScenario: (seed, text) => report.keep(seed, text),
      onProgress: (now) => progress.show(now),
    });
    progress.clear();
    summarize(subject, kinds, range.first, tally);
    if (failing.size > 0) print(`${failing.size} of ${failures} still fail`);
    return tally.failureCount + failing.size > 0 ? exitStatus.failed : exitStatus.ok;
  } finally {
    process.off("SIGINT", onInterrupt);
  }
}

/** Runs the seeds that failed in earlier campaigns. Forgets those that are fixed, and returns the rest. */
async function tryAgain(
  simulations: Simulations,
  subject: Subject,
  list: FailureList,
  signal: AbortSignal,
): Promise<ReadonlySet<number>> {
  const failing = new Set<number>();
  for (const failure of list.read()) {
    // Lists of earlier versions name no service.
    const { level, seed, service = "registers" } = failure;
    if (level !== subject.level || service !== (subject.service ?? service)) continue;
    // A seed of a service that this program lacks stays in the list.
    if (!isBuiltIn(service) && !simulations.has(service)) continue;
    // An interrupt can be noticed only between two runs.
    await setImmediate();
    if (signal.aborted) {
      failing.add(seed);
      continue;
    }
    try {
      await runSeed(simulations, { level, service }, seed);
    } catch (error) {
      failing.add(seed);
      print(`failed before, and still fails: ${firstLine(messageOf(error))}`);
      continue;
    }
    print(`seed ${seed} failed before, but passes now`);
    list.remove((known) => isSameRun(known, failure));
  }
  return failing;
}

function summarize(subject: Subject, kinds: readonly string[], first: number, tally: Tally): void {
  const { runCount, eventCount, tickCount, elapsedMs, failureCount, coverage } = tally;
  const seconds = elapsedMs / 1000;
  print(
    `${subject.level}: ${runCount} seeds from ${first} in ${seconds.toFixed(1)} s, ` +
      `${rate(runCount, seconds / 60)} seeds/min, ${rate(eventCount, seconds)} events/s, ` +
      `${(tickCount / ticksPerHour).toFixed(1)} simulated hours, ${failureCount} failed`,
  );
  const missing = kinds.filter((kind) => !coverage.has(kind));
  for (const [kind, count] of [...coverage].sort(([a], [b]) => (a < b ? -1 : 1))) {
    print(`  ${kind.padEnd(40)} ${count}`);
  }
  if (runCount > 1 && missing.length > 0) print(`never seen: ${missing.join(", ")}`);
}

/** With ticks of 100 ms, the default of replicas. */
const ticksPerHour = 36_000;

/** One line with the progress of a campaign, updated repeatedly. */
class Progress {
  readonly #subject: Subject;
  readonly #kinds: readonly string[];
  readonly #seedCount: number;
  readonly #lengthMs: number;
  #shown = 0;

  /** The campaign ends after `seedCount` seeds or `lengthMs`, either of which may be infinite. */
  constructor(subject: Subject, kinds: readonly string[], seedCount: number, lengthMs: number) {
    this.#subject = subject;
    this.#kinds = kinds;
    this.#seedCount = seedCount;
    this.#lengthMs = lengthMs;
  }

  show({ runCount, elapsedMs, eventCount, tickCount, failureCount, coverage }: Tally): void {
    const isTerminal = process.stderr.isTTY;
    const now = performance.now();
    if (now < this.#shown + (isTerminal ? 500 : 30_000)) return;
    this.#shown = now;
    const seconds = elapsedMs / 1000;
    const kinds = this.#kinds;
    const seen = kinds.filter((kind) => coverage.has(kind)).length;
    const totalMs = Math.min(this.#lengthMs, (elapsedMs * this.#seedCount) / runCount);
    const secondsLeft = Math.max(0, totalMs / 1000 - seconds);
    const left = Number.isFinite(secondsLeft) ? `, about ${secondsLeft.toFixed(0)} s left` : "";
    const line =
      `${this.#subject.level} ${seconds.toFixed(0)} s: ${runCount} seeds, ` +
      `${rate(runCount, seconds / 60)}/min, ${rate(eventCount, seconds)} events/s, ` +
      `${(tickCount / ticksPerHour).toFixed(1)} simulated h, ` +
      `${seen} of ${kinds.length} kinds seen, ${failureCount} failed`;
    // A line that wraps cannot be erased. A terminal that does not know its width reports 0.
    const fitted = line.slice(0, (process.stderr.columns || Infinity) - left.length - 1);
    process.stderr.write(isTerminal ? `\r\u001B[K${fitted}${left}` : `${line}${left}\n`);
  }

  clear(): void {
    if (process.stderr.isTTY) process.stderr.write("\r\u001B[K");
  }
}

function rate(count: number, per: number): string {
  return Math.round(count / Math.max(per, 1e-9)).toLocaleString("en");
}
