// The command `npm run days`, which scripts/days.ts bundles and starts.
import { hash } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect, parseArgs } from "node:util";
import { isMainThread, parentPort, threadId, Worker, workerData } from "node:worker_threads";
import { Progress } from "../../../../scripts/progress.ts";
import {
  type CheckOptions,
  checkDay,
  dayOf,
  describeVerdict,
  describeViolations,
  namedDays,
  playReleased,
} from "./check.ts";
import type { Day } from "./day.ts";
import { releasedBuild, yardsticks } from "./releases.ts";
import type { Summary } from "./summary.ts";
import { subjects } from "./violation.ts";

const subjectNames = [...new Set(Object.values(subjects))];

const usage = `Usage: npm run days -- [DAYS…] [--new N] [--kind KIND] [--only SUBJECT] [--jobs N]
                        [--tree PATH] [--release VERSION]

Plays ordinary and bad days in virtual time, and reports the harm that Quorate does on them.

  DAYS               kinds with seeds, such as ordinary:7 or bad:1-100, names of days, or "named"
                     for all that have a name. A seed alone is an ordinary day without reads
                     and stalls. A single day is described in full
  --new N            N days from a random seed on, ordinary and bad ones in turn
  --kind KIND        makes all new days ordinary, or bad
  --only SUBJECT     counts only the violations of one subject:
                     ${subjectNames.join(", ")}
  --jobs N           how many threads play (1)
  --tree PATH        judges the source of another checkout, which needs its node_modules
  --release VERSION  judges one of ${yardsticks.join(", ")} in place of the source

Named days: ${Object.keys(namedDays).join(", ")}`;

type Key = number | string;

/** What a thread is to do. */
interface Task extends Pick<CheckOptions, "only"> {
  readonly release: string | undefined;
  readonly keys: readonly Key[];
  /** How many of the keys the threads have taken. They share this number. */
  readonly takenCount: Int32Array;
  readonly isDescribed: boolean;
}

/** What a thread reports of each day. */
interface Report {
  readonly key: Key;
  readonly description: readonly string[];
  readonly violations: readonly string[];
}

/** Keeps the results of releases in the folder that scripts/days.ts has chosen for this harness. */
async function playCached(version: string, day: Day): Promise<Summary> {
  const name = `${version}-${hash("sha1", JSON.stringify(day))}.json`;
  const path = join(process.env["DAYS_CACHE"] ?? "", name);
  if (existsSync(path)) return JSON.parse(readFileSync(path, "utf8"));
  const summary = await playReleased(version, day);
  const draft = `${path}.${process.pid}.${threadId}`;
  writeFileSync(draft, JSON.stringify(summary));
  renameSync(draft, path);
  return summary;
}

async function reportOn(key: Key, { only, release, isDescribed }: Task): Promise<Report> {
  try {
    const build = release === undefined ? undefined : await releasedBuild(release);
    const verdict = await checkDay(dayOf(key), { only, build, playReleased: playCached });
    const description = isDescribed ? await describeVerdict(verdict) : [];
    return { key, description, violations: describeViolations(verdict.violations) };
  } catch (error) {
    return { key, description: [], violations: [`broken: ${inspect(error)}`] };
  }
}

async function work(task: Task): Promise<void> {
  const take = (): Key | undefined => task.keys[Atomics.add(task.takenCount, 0, 1)];
  for (let key = take(); key !== undefined; key = take()) {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- This is no window.
    parentPort?.postMessage(await reportOn(key, task));
    // A day takes no turn of the event loop, and weak references hold their targets until the next one.
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function keysOf(word: string): Key[] {
  if (word === "named") return Object.keys(namedDays);
  if (Object.hasOwn(namedDays, word)) return [word];
  const range = /^(ordinary:|bad:)?(\d{1,15})(?:-(\d{1,15}))?$/;
  const [, kind, first, last = first] = range.exec(word) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (!(length > 0)) throw new TypeError(`${word} is no seed, range or name of a day`);
  const seeds = Array.from({ length }, (_, offset) => Number(first) + offset);
  return kind === undefined ? seeds : seeds.map((seed) => `${kind}${seed}`);
}

function newKeys(count: number, kind: string | undefined): Key[] {
  const first = Math.floor(Math.random() * 2 ** 31);
  const kindAt = (offset: number): string => kind ?? (offset % 2 === 0 ? "ordinary" : "bad");
  return Array.from({ length: count }, (_, offset) => `${kindAt(offset)}:${first + offset}`);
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
  const text = { type: "string" } as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { new: text, kind: text, only: text, jobs: text, tree: text, release: text },
  });
  const keys = positionals.flatMap(keysOf);
  const kind = oneOf(["ordinary", "bad"], values.kind);
  if (values.new !== undefined) keys.push(...newKeys(countOf(values.new), kind));
  else if (kind !== undefined) throw new TypeError("--kind needs --new");
  if (keys.length === 0) throw new TypeError("say which days to play");
  return {
    keys,
    takenCount: new Int32Array(new SharedArrayBuffer(4)),
    isDescribed: keys.length === 1,
    only: oneOf(subjectNames, values.only),
    release: oneOf(yardsticks, values.release),
    jobCount: Math.min(keys.length, countOf(values.jobs ?? "1")),
  };
}

async function campaign({ jobCount, ...task }: ReturnType<typeof parseCommandLine>) {
  const progress = new Progress("days", task.keys.length);
  const harmed = new Map<string, Set<Key>>();
  function onReport({ key, description, violations }: Report): void {
    for (const line of description) progress.print(line);
    for (const line of violations) {
      progress.print(`day ${key}: ${line}`);
      const name = line.slice(0, line.indexOf(":"));
      harmed.set(name, (harmed.get(name) ?? new Set()).add(key));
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
  for (const [name, keys] of harmed) console.log(`${name} on ${keys.size}: ${[...keys].join(" ")}`);
  const count = new Set([...harmed.values()].flatMap((keys) => [...keys])).size;
  console.log(`${count} of ${task.keys.length} days show harm.`);
  if (count > 0 && !task.isDescribed) console.log("To see one of them: npm run days -- DAY");
  return count === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  let task;
  try {
    task = parseCommandLine();
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    console.error(`${error.message}\n\n${usage}`);
    return 2;
  }
  return campaign(task);
}

if (isMainThread) process.exitCode = await main();
// oxlint-disable-next-line typescript/no-unsafe-argument -- The main thread has passed a task.
else await work(workerData);
