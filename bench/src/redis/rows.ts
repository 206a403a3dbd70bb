import { setTimeout as delay } from "node:timers/promises";
import { processorSecondsOf } from "../processor-time.ts";
import { type CallName, callNames, type Summary, summaryOf } from "./loads.ts";
import type { Deployment, Instance } from "./systems.ts";

/** What one system has reached in one turn. */
export interface Turn {
  readonly value: number;
  readonly failedCount: number;
  /** The processor time of all its processes for each call that succeeded, in microseconds. */
  readonly processorUs: number;
}

/** Measures `call` in a deployment for about `ms`. */
export type Measure = (deployment: Deployment, call: CallName, ms: number) => Promise<Turn>;

/** A row of the comparison. */
export interface Row {
  readonly name: string;
  readonly unit: "/s" | "ms" | "µs";
  readonly call: CallName;
  readonly measure: Measure;
  /** The target: how many times as good as replicated Redis Quorate must be. */
  readonly ratioMin?: number;
}

const rate = { unit: "/s", measure: measureRate } as const;
const lone = { unit: "ms", measure: measureLone } as const;

/** The rows, by their words for `--only`. */
export const rows: Readonly<Record<string, Row>> = {
  limits: { name: "rate limits of known visitors", call: "limit", ratioMin: 0.7, ...rate },
  visitors: { name: "rate limits of new visitors", call: "visitor", ratioMin: 1, ...rate },
  locks: { name: "locks, taken and released", call: "lock", ratioMin: 0.7, ...rate },
  puts: { name: "puts with a time to live", call: "put", ratioMin: 1, ...rate },
  reads: { name: "reads of different keys", call: "get", ratioMin: 1, ...rate },
  "lone-limit": { name: "one rate limit", call: "limit", ratioMin: 0.7, ...lone },
  "lone-lock": { name: "one lock and its release", call: "lock", ratioMin: 0.7, ...lone },
  "lone-read": { name: "one read", call: "get", ...lone },
  processor: {
    name: "processor time of a rate limit, at 900 a second",
    unit: "µs",
    call: "limit",
    measure: measureProcessor,
    ratioMin: 1,
  },
  neighbour: {
    name: "99th percentile while another instance blocks",
    unit: "ms",
    call: "limit",
    measure: measureNeighbour,
  },
};

/** The calls a second of 64 clients in each instance. */
export async function measureRate(
  deployment: Deployment,
  call: CallName,
  ms: number,
): Promise<Turn> {
  const load = await run(deployment, deployment.instances, ["loop", call, 64, ms]);
  return { value: (1000 * load.count) / load.elapsedMs, ...load };
}

async function measureLone(deployment: Deployment, call: CallName, ms: number): Promise<Turn> {
  const { follower } = await deployment.roles();
  const load = await run(deployment, [follower], ["loop", call, 1, ms / 2]);
  return { value: load.medianMs, ...load };
}

async function measureProcessor(deployment: Deployment, call: CallName, ms: number): Promise<Turn> {
  const load = await run(deployment, deployment.instances, ["paced", call, 300, ms]);
  return { value: load.processorUs, ...load };
}

async function measureNeighbour(deployment: Deployment, call: CallName, ms: number): Promise<Turn> {
  const { leader, follower } = await deployment.roles();
  // The calls begin when the leader has been blocking for a while, so that they see the lasting state.
  const [load] = await Promise.all([
    delay(ms).then(() => run(deployment, [follower], ["paced", call, 200, ms])),
    leader.ask("block", 2 * ms),
  ]);
  return { value: load.p99Ms, ...load };
}

/** A task with its call, its number of clients or of calls a second, and its duration. */
type Order = readonly [task: "loop" | "paced", call: CallName, size: number, ms: number];

/** Has `callers` carry out an order at once. Their counts are added, and the times are the highest. */
async function run(
  { pids }: Deployment,
  callers: readonly Instance[],
  [task, call, size, ms]: Order,
): Promise<Summary & { readonly elapsedMs: number; readonly processorUs: number }> {
  const spentUs = (): number => 1e6 * sum(pids.map(processorSecondsOf));
  const [beforeUs, startMs] = [spentUs(), performance.now()];
  const answers = await Promise.all(
    callers.map((each) => each.ask(task, callNames.indexOf(call), size, ms)),
  );
  const elapsedMs = performance.now() - startMs;
  const all = (field: keyof Summary): number[] => answers.map((answer) => summaryOf(answer)[field]);
  const count = sum(all("count"));
  return {
    count,
    failedCount: sum(all("failedCount")),
    medianMs: Math.max(...all("medianMs")),
    p99Ms: Math.max(...all("p99Ms")),
    elapsedMs,
    processorUs: (spentUs() - beforeUs) / count,
  };
}

/** The sum of `values`. */
export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
