import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { PeerProgram } from "@quorate/bench/peer-builds";
import type { Coverage } from "./coverage.ts";
import { type Difference, knownAs } from "./known.ts";
import { Script, type Setting } from "./script.ts";
import { Side } from "./side.ts";
import { isMessage, type Json, listOf, type Outcome, show, type Step } from "./step.ts";

/** What is compared, and how. */
export interface Plan {
  readonly etcd: PeerProgram;
  readonly quorate: PeerProgram;
  readonly stepCount: number;
  /** Steps a second, at most. */
  readonly pace: number;
  readonly coverage: Coverage;
  /** Ends an episode early, without a verdict on the step that is under way. */
  readonly signal?: AbortSignal;
  /** Is told every step. */
  readonly log?: ((line: string) => void) | undefined;
}

/** Steps, each with what etcd made of it. */
export interface Transcript {
  readonly seed: number;
  readonly setting: Setting;
  readonly steps: readonly (readonly [step: Step, etcd: Outcome])[];
}

/** An episode that is over. If there is a difference that is not known, it is in the last step. */
export interface Episode extends Transcript {
  readonly difference: Difference | undefined;
}

/** Starts both servers afresh, and sends them the steps of `seed` until they disagree. */
export async function runEpisode(seed: number, plan: Plan): Promise<Episode> {
  const script = new Script(seed);
  const { flags } = script.setting;
  // Members of etcd part ways over a transaction that writes, and fails because of a range in it.
  const size = plan.quorate === plan.etcd ? 1 : script.setting.size;
  plan.log?.(`${size === 1 ? "one member" : `${size} members`}, ${flags.join(" ")}`);
  const etcd = await Side.start(plan.etcd, 1, flags);
  try {
    const quorate = await Side.start(plan.quorate, size, flags);
    try {
      return { seed, setting: script.setting, ...(await play(script, etcd, quorate, plan)) };
    } finally {
      plan.coverage.add("Also", `episodes with ${size === 1 ? "one member" : "three members"}`);
      plan.coverage.add("Also", "fragments from etcd", etcd.fragmentCount);
      plan.coverage.add("Also", "fragments from Quorate", quorate.fragmentCount);
      await quorate.stop();
    }
  } finally {
    await etcd.stop();
  }
}

async function play(
  script: Script,
  etcdSide: Side,
  quorateSide: Side,
  { stepCount, pace, coverage, signal, log }: Plan,
): Promise<Pick<Episode, "steps" | "difference">> {
  const steps: [Step, Outcome][] = [];
  const startMs = performance.now();
  for (const step of script.steps(stepCount)) {
    const aheadMs = startMs + (1000 * steps.length) / pace - performance.now();
    if (aheadMs > 20) await sleep(aheadMs);
    const [etcd, quorate] = await Promise.all([etcdSide.perform(step), quorateSide.perform(step)]);
    if (signal?.aborted === true) break;
    steps.push([step, etcd]);
    log?.(`${steps.length} ${show(step)}\n  ${show(etcd)}`);
    script.learn(step, etcd);
    if (etcd.crash === undefined) coverage.note(step, etcd);
    else coverage.add("Crashes of etcd", etcd.crash);
    if (isDeepStrictEqual(etcd, quorate)) {
      if (etcd.crash === undefined) continue;
      break;
    }
    const known = knownAs({ step, etcd, quorate });
    if (known === undefined) return { steps, difference: { step, etcd, quorate } };
    coverage.add("Known differences", known.name);
    if (known.diverges) break;
  }
  return { steps, difference: undefined };
}

/** For people to read: the request, both outcomes, and where they first differ. */
export function describe({ step, etcd, quorate }: Difference): string {
  const cut = (line: string): string => (line.length > 3000 ? `${line.slice(0, 3000)}…` : line);
  return [
    `  request  ${cut(show(step))}`,
    `  etcd     ${cut(show(etcd))}`,
    `  Quorate  ${cut(show(quorate))}`,
    `  first at ${cut(firstDifference(etcd, quorate, ""))}`,
  ].join("\n");
}

function firstDifference(a: Json, b: Json, path: string): string {
  const [left, right] = [partsOf(a), partsOf(b)];
  const name = [...left.keys(), ...right.keys()].find(
    (each) => !isDeepStrictEqual(left.get(each), right.get(each)),
  );
  if (name === undefined || left.size === 0 || right.size === 0) {
    return `${path}: ${show(a ?? null)} against ${show(b ?? null)}`;
  }
  return firstDifference(left.get(name), right.get(name), `${path}/${name}`);
}

function partsOf(value: Json): Map<string, Json> {
  return new Map(Object.entries(isMessage(value) ? value : listOf(value)));
}
