import { createHash } from "node:crypto";
import { createInterface } from "node:readline";
import { RaftError, shown } from "@quorate/core";
import { FlightReplay, type FlightStep } from "@quorate/runtime";
import { showPage } from "../dashboard/show.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { inputName, readInput } from "../shell/input.ts";
import { print } from "../shell/output.ts";

const recordBytesMax = 2 ** 31;

/** The settings of `replay`. */
export interface ReplaySettings {
  /** Show only the state after this step. */
  readonly at?: number;
  /** The first and the last step to show. */
  readonly from: number;
  readonly to?: number;
  readonly json: boolean;
  readonly interactive: boolean;
  readonly open: boolean;
}

/** Replays the flight record in the file at `path`, and reports the result. */
export async function replayCommand(path: string, settings: ReplaySettings): Promise<number> {
  if (path === "-" && settings.interactive) {
    throw new CommandError("--interactive reads its commands from standard input: give a file");
  }
  const bytes = await readInput(path, recordBytesMax);
  const replay = replayOf(bytes, path);
  const { at, from, to = replay.stepCount, json, open } = settings;
  if (settings.interactive) return converse(replay);
  if (at !== undefined) {
    replay.goTo(at - 1);
    const step = replay.next();
    if (step === undefined) {
      throw new CommandError(`the last step is ${replay.position}: got ${at}`);
    }
    print(lineOf(step, json));
    print(json ? JSON.stringify(replay.status()) : replay.describe());
    if (!open) return exitStatus.ok;
  }
  if (open) return showPage({ open, file: { path, bytes }, view: { at } });
  replay.goTo(from - 1);
  let before: FlightStep | undefined;
  while (replay.position < to) {
    const step = replay.next();
    if (step === undefined) break;
    print(lineOf(step, json, before));
    before = step;
  }
  replay.goTo(replay.stepCount);
  print(json ? endAsJson(replay) : endOf(replay));
  return statusOf(replay);
}

function replayOf(bytes: Uint8Array, path: string): FlightReplay {
  try {
    return new FlightReplay(bytes);
  } catch (error) {
    if (error instanceof RaftError) throw new CommandError(`${inputName(path)}: ${error.reason}`);
    throw error;
  }
}

/**
 * A step as one line: its number, the input of the core, the outcome, and what has changed since the
 * previous step.
 */
function lineOf(step: FlightStep, json: boolean, before?: FlightStep): string {
  const { number, input, result, status } = step;
  if (json) {
    const { role, term, vote, leader, last, commitIndex, appliedIndex } = status;
    const state = { role, term, vote, leader, lastIndex: last.index, commitIndex, appliedIndex };
    return JSON.stringify({ step: number, input, result, ...state });
  }
  const outcome = result === "" ? "" : ` -> ${result}`;
  return `${number} ${input}${outcome}${newsOf(step, before)}`;
}

/** The most important changes of a step. */
function newsOf({ status }: FlightStep, before: FlightStep | undefined): string {
  const old = before?.status;
  const news = [
    old?.role === status.role ? "" : status.role,
    old?.term === status.term ? "" : `term=${status.term}`,
    old?.leader === status.leader
      ? ""
      : `leader=${status.leader === 0 ? "-" : `n${status.leader}`}`,
    old?.commitIndex === status.commitIndex ? "" : `commit=${status.commitIndex}`,
  ].filter((text) => text !== "");
  return news.length === 0 ? "" : ` => ${news.join(" ")}`;
}

function endOf(replay: FlightReplay): string {
  return `${replay.describe()}\nfingerprint ${fingerprintOf(replay)}\n${replay.describeVerdict()}`;
}

function endAsJson(replay: FlightReplay): string {
  const { verdict, recordedFailure = null } = replay;
  const fingerprint = fingerprintOf(replay);
  return JSON.stringify({ verdict, recordedFailure, fingerprint, status: replay.status() });
}

/** A hash of everything that determines what the core does next, as 16 digits. */
function fingerprintOf(replay: FlightReplay): string {
  return createHash("sha256").update(replay.fingerprint()).digest("hex").slice(0, 16);
}

function statusOf({ verdict, recordedFailure }: FlightReplay): number {
  const isOther =
    verdict.kind === "differs" ||
    (verdict.kind === "failed" && verdict.failure !== recordedFailure);
  return isOther ? exitStatus.differs : exitStatus.ok;
}

const usage = "n [count] next, p [count] previous, g STEP go, s status, q quit";

/** Reads one command per line from standard input, until its end. */
async function converse(replay: FlightReplay): Promise<number> {
  const isTerminal = process.stdin.isTTY;
  const lines = createInterface({ input: process.stdin });
  print(`${replay.stepCount} steps; ${usage}`);
  const ask = (): void => {
    if (isTerminal) process.stdout.write(`${replay.position}> `);
  };
  ask();
  for await (const line of lines) {
    if (!obey(replay, line.trim())) break;
    ask();
  }
  lines.close();
  return exitStatus.ok;
}

/** Carries out one line; returns false if that was to quit. */
function obey(replay: FlightReplay, line: string): boolean {
  const [command = "", argument] = line.split(/\s+/);
  const count = argument === undefined ? 1 : Number(argument);
  if (!Number.isSafeInteger(count) || count < 0) {
    print(`${shown(argument ?? "")} is not a number of steps`);
    return true;
  }
  switch (command) {
    case "":
    case "n":
      for (let each = 0; each < count; each++) if (!showNext(replay)) break;
      return true;
    case "p":
      return goTo(replay, Math.max(0, replay.position - count));
    case "g":
      return goTo(replay, count);
    case "s":
      print(endOf(replay));
      return true;
    case "q":
      return false;
    default:
      print(usage);
      return true;
  }
}

/** Takes and shows the next step; at the end, shows the outcome and returns false. */
function showNext(replay: FlightReplay): boolean {
  const step = replay.next();
  print(step === undefined ? replay.describeVerdict() : lineOf(step, false));
  return step !== undefined;
}

/** Goes to `position`, and shows the step that leads there. */
function goTo(replay: FlightReplay, position: number): true {
  replay.goTo(Math.max(0, position - 1));
  if (position === 0) print("0 the beginning");
  else showNext(replay);
  return true;
}
