// Compares Quorate with etcd, and reports each difference in answers, statuses or error texts that known.ts
// lacks. An episode sends valid and invalid requests one after the other, over gRPC or JSON. In a fifth of
// the episodes, Quorate has three members. The comparison leaves out:
//
// - changes of members, snapshots, waiting for locks, the expiry of leases, and failures, which other tests
//   cover;
// - values that are each server's own, such as ids, terms, tokens, `Hash` and `Status`;
// - whatever depends on timing, such as the remaining time of a lease and the batching of events;
// - the order of leases, of their keys and of alarms, which etcd leaves open, and duplicate permissions.
//
// No test runs h2spec or Kubernetes' `TestCompact`. h2spec objects that a port without TLS takes an invalid
// preface for HTTP/1.1. `TestCompact` fails on a slow disk, since it allows 100 ms for two synced writes.
import { isDeepStrictEqual, parseArgs } from "node:util";
import { quorateProgram } from "@quorate/bench/etcd-group";
import { buildPeers, type PeerBuild, type PeerProgram } from "@quorate/bench/peer-builds";
import { Progress } from "@quorate/scripts/progress";
import { Coverage } from "./coverage.ts";
import { describe, type Episode, type Plan, runEpisode } from "./episode.ts";
import { recordedSeeds, saveRecording } from "./recording.ts";

const usage = `Usage: node conformance/src/etcd-compare/main.ts [options]

Sends the same requests to etcd 3.6.17 and to \`quorate etcd\`, and compares the answers. Each seed is an
episode on fresh stores. Needs Go, and the network for the first build, unless --etcd is given.

  --minutes N  begin episodes for so long (1); 0 for a single one
  --seed S     the first seed (1)
  --steps N    requests in an episode (1000)
  --pace N     requests a second, at most (no limit)
  --etcd PATH  this etcd, instead of building one
  --self       compare etcd with a second etcd, to check the comparison
  --verbose    show every request, and etcd's answer
  --record     replace the answers that \`npm test\` compares with`;

/** After so many, more would only bury the first. */
const differenceCountMax = 10;

/** Compares, and returns the exit status. */
async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      minutes: { type: "string", default: "1" },
      seed: { type: "string", default: "1" },
      steps: { type: "string", default: "1000" },
      pace: { type: "string", default: "Infinity" },
      etcd: { type: "string" },
      self: { type: "boolean", default: false },
      verbose: { type: "boolean", default: false },
      record: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
  const [stepCount, pace] = [Number(values.steps), Number(values.pace)];
  const isValid = minutes >= 0 && Number.isSafeInteger(seed) && stepCount >= 1 && pace > 0;
  if (values.help || !isValid) {
    console.log(usage);
    return values.help ? 0 : 2;
  }
  const etcd = values.etcd === undefined ? await buildEtcd() : { command: values.etcd, args: [] };
  if (etcd === undefined) return 1;
  // An episode that ends stops its servers, and removes their files.
  const interrupt = new AbortController();
  if (!values.record) {
    for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => interrupt.abort());
  }
  const progress = values.record
    ? new Progress("episodes", recordedSeeds.length)
    : new Progress("seconds", Math.ceil(minutes * 60));
  const plan: Plan = {
    signal: interrupt.signal,
    etcd,
    quorate: values.self ? etcd : quorateProgram,
    stepCount,
    pace,
    coverage: new Coverage(),
    log: values.verbose ? (line) => progress.print(line) : undefined,
  };
  try {
    return await (values.record ? record(plan, progress) : compare(plan, seed, minutes, progress));
  } finally {
    progress.end();
  }
}

async function buildEtcd(): Promise<PeerProgram | undefined> {
  const build: PeerBuild = {
    folder: "etcd-3.6",
    command: ["go", "build", "-p", "1", "-o", "../dist/go/etcd-3.6", "."],
    program: "dist/go/etcd-3.6",
  };
  const { built, missing } = await buildPeers([{ name: "etcd 3.6", build }], console.log);
  for (const { name, reason } of missing) console.error(`${name} cannot be built: ${reason}`);
  return built[0]?.program;
}

async function compare(
  plan: Plan,
  firstSeed: number,
  minutes: number,
  progress: Progress,
): Promise<number> {
  const startMs = performance.now();
  const endMs = startMs + minutes * 60_000;
  const goesOn = (): boolean => performance.now() < endMs && plan.signal?.aborted !== true;
  let [seed, stepCount, differenceCount] = [firstSeed, 0, 0];
  let reportMs = performance.now() + 60_000;
  const summary = (): string =>
    `seeds ${firstSeed} to ${seed - 1}: ${stepCount} requests, ${differenceCount} differences`;
  do {
    const episode = await runEpisode(seed++, plan);
    stepCount += episode.steps.length;
    if (await isDifferent(episode, plan, progress)) differenceCount++;
    progress.advanceTo((performance.now() - startMs) / 1000);
    if (performance.now() > reportMs) {
      progress.print(summary());
      reportMs += 60_000;
    }
  } while (goesOn() && differenceCount < differenceCountMax);
  progress.print(`${plan.coverage.report()}\n${summary()}`);
  return differenceCount === 0 ? 0 : 1;
}

/** Prints an episode's difference, if it has one. It does not count if etcd disagrees with itself there. */
async function isDifferent(
  { seed, steps, difference }: Episode,
  plan: Plan,
  progress: Progress,
): Promise<boolean> {
  if (difference === undefined) return false;
  const what = difference.etcd.crash === undefined ? "the answers differ" : "etcd has crashed";
  progress.print(`Seed ${seed}, step ${steps.length}: ${what}\n${describe(difference)}`);
  const again = await runEpisode(seed, { ...plan, coverage: new Coverage(), log: undefined });
  const [step, etcd] = again.steps[steps.length - 1] ?? [];
  if (isDeepStrictEqual(step, difference.step) && isDeepStrictEqual(etcd, difference.quorate)) {
    progress.print("  In a second run, etcd gave the answer that Quorate had given.");
    plan.coverage.add("Also", "answers on which etcd disagreed with itself");
    return false;
  }
  if (again.steps.length !== steps.length) progress.print("  A second run went otherwise.");
  const options = `--seed ${seed} --steps ${plan.stepCount} --minutes 0 --verbose`;
  progress.print(`  Repeat it with: node conformance/src/etcd-compare/main.ts ${options}`);
  return true;
}

/** Records etcd beside a second etcd, so that nothing of Quorate, and nothing of chance, gets in. */
async function record(plan: Plan, progress: Progress): Promise<number> {
  const episodes: Episode[] = [];
  for (const seed of recordedSeeds) {
    const episode = await runEpisode(seed, { ...plan, quorate: plan.etcd, stepCount: 400 });
    if (episode.difference !== undefined) {
      progress.print(
        `etcd disagrees with itself at seed ${seed}:\n${describe(episode.difference)}`,
        console.error,
      );
      return 1;
    }
    episodes.push(episode);
    progress.advance();
  }
  await saveRecording(episodes);
  progress.print(plan.coverage.report());
  return 0;
}

process.exitCode = await main();
