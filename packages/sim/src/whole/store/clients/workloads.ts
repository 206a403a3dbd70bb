import { RaftError } from "@quorate/core";
import { Draw } from "../../../engine/draw.ts";
import type { Decision } from "../../decisions/decision.ts";
import {
  administratorNumberMin,
  contestNumberMin,
  counterNumberMin,
  expiryNumberMin,
  jobWorkloadNumber,
  limiterNumberMin,
  mirrorWorkloadNumber,
  pipelinerNumberMin,
} from "../../plan/store-plan.ts";
import { administer } from "./administrator.ts";
import { type Client, outcomeOf } from "./client.ts";
import { contend } from "./contender.ts";
import { useCounters } from "./counter.ts";
import { useExpiringKeys } from "./expirer.ts";
import { limitVisitors } from "./limiter.ts";
import { keepMirror } from "./mirror.ts";
import { writeWithoutWaiting } from "./pipeliner.ts";
import { schedule } from "./scheduler.ts";
import { watch } from "./watcher.ts";

// To add a workload, list an async function of a `Client` beside the others. Its `store` is a `RawStore`
// whose calls are checked, and `store.connection` has the clock and the life of its process. It may throw a
// `Violation`. A checker that clients share goes into the `ClientContext`. In a world with users, every
// call goes through `member.as(caller)`.
//
// In a scenario, a line such as `@412ms errand node=2 number=17` begins a workload.

/** One kind of client. */
export interface Workload {
  readonly label: string;
  /** How often it is drawn, compared with the others. */
  readonly weight: number;
  /**
   * Must end soon once the client `isLate`. A `RaftError` ends only the workload; any other fails the run.
   */
  readonly run: (client: Client) => Promise<void>;
}

const workloads: readonly Workload[] = [
  { label: "write", weight: 12, run: write },
  { label: "repeat a write", weight: 1, run: repeat },
  { label: "read", weight: 5, run: read },
  { label: "scan", weight: 2, run: scan },
  { label: "shorten the history", weight: 2, run: shorten },
  { label: "hold a lease", weight: 4, run: hold },
  { label: "meddle with a lease", weight: 2, run: meddle },
  { label: "watch", weight: 4, run: watch },
];

const weighted = workloads.flatMap((workload) =>
  Array.from({ length: workload.weight }, () => workload),
);

/** Separates the random numbers for workloads from all others. */
const workloadStream = 3_000_000;

/** The workload with this number in the world of `seed`, and the source of its choices. */
export function workloadOf(seed: number, number: number): Workload & { readonly draw: Draw } {
  const draw = new Draw(seed, workloadStream + number);
  if (number >= pipelinerNumberMin) {
    return { label: "write without waiting", weight: 0, run: writeWithoutWaiting, draw };
  }
  if (number >= limiterNumberMin) {
    return { label: "limit visitors", weight: 0, run: limitVisitors, draw };
  }
  if (number >= expiryNumberMin) {
    return { label: "let keys expire", weight: 0, run: useExpiringKeys, draw };
  }
  if (number >= counterNumberMin) return { label: "count", weight: 0, run: useCounters, draw };
  if (number >= administratorNumberMin) {
    return { label: "change users and roles", weight: 0, run: administer, draw };
  }
  if (number === jobWorkloadNumber) return { label: "run a job", weight: 0, run: schedule, draw };
  if (number === mirrorWorkloadNumber) {
    return { label: "keep a mirror", weight: 0, run: keepMirror, draw };
  }
  if (number >= contestNumberMin) {
    return { label: "contend for a lock", weight: 0, run: contend, draw };
  }
  return { ...draw.pick(weighted), draw };
}

/** Explains a decision to people, if it begins a workload. */
export function workloadLabelOf(seed: number, decision: Decision): string | undefined {
  if (decision.kind !== "at" || decision.what.kind !== "errand") return undefined;
  return workloadOf(seed, decision.what.number).label;
}

/** Writes at once, which may share an entry; then looks for them at another node. */
async function write(client: Client): Promise<void> {
  const writes = Array.from({ length: client.draw.pick([1, 1, 2, 5]) }, () => {
    return outcomeOf(client.store.write(client.requests.operation(), client.options()));
  });
  await Promise.all(writes);
  client.move();
  if (client.draw.chance(500)) await read(client);
}

/** Sends one write to several nodes, whatever they answer. */
async function repeat(client: Client): Promise<void> {
  const operation = client.requests.put();
  const key = `${client.context.world.timeline.now}.${client.draw.below(1_000_000)}`;
  for (let count = 0; count < 3; count++) {
    const options = { ...client.options(), idempotency: { kind: "once", key } } as const;
    const told = await outcomeOf(client.store.write(operation, options));
    if (!(told instanceof RaftError) && told.isReplay) client.count("store-write-replayed");
    await client.rest(client.electionMs);
    client.move();
  }
}

async function read(client: Client): Promise<void> {
  const reads = Array.from({ length: 3 }, async () => {
    const request = client.requests.range();
    const { revision } = await client.store.range(request, client.readOptions());
    client.count((request.revision ?? revision) < revision ? "store-read-old" : "store-read");
  });
  await Promise.all(reads.map(outcomeOf));
}

async function scan(client: Client): Promise<void> {
  let count = 0;
  for await (const _ of client.store.scan(client.requests.scan(), client.readOptions())) {
    if (++count === 2) client.count("store-scan-in-pages");
    await client.rest(client.electionMs);
  }
}

async function shorten(client: Client): Promise<void> {
  const { store, draw, requests } = client;
  const limits = { countMax: draw.between(1, 40), bytesMax: draw.between(1, 20_000) };
  if (draw.chance(250)) await store.limitHistory(limits, client.options());
  else await store.compact(requests.revision(), client.options());
}

/** Takes a lease for some keys, renews it for a while, often at the last moment, and drops or revokes it. */
async function hold(client: Client): Promise<void> {
  const { draw, requests } = client;
  const id = requests.leaseId();
  const ttlMs = draw.between(1, draw.pick([1, 4, 10]) * client.electionMs);
  await client.store.grant(id, ttlMs, client.options());
  for (let count = draw.below(4); count > 0; count--) {
    await outcomeOf(client.store.write(requests.put(id), client.options()));
  }
  // One that stays may talk to a leader long after that was replaced.
  const stays = draw.chance(400);
  for (let count = draw.below(12); count > 0 && !client.isLate; count--) {
    await client.rest(ttlMs * draw.pick([0.3, 1.1]));
    if (!stays) client.move();
    const told = await outcomeOf(client.store.renew(id, client.options()));
    if (told instanceof RaftError) continue;
    client.count(told === 0 ? "lease-renewed-too-late" : "lease-renewed");
    if (told === 0) return;
  }
  if (draw.chance(300)) await client.store.revoke(id, client.options());
}

/** Looks at a lease of somebody else, and may put another one in its place. */
async function meddle(client: Client): Promise<void> {
  const { store, draw, requests } = client;
  const id = requests.lease();
  await store.lease(id, { ...client.options(), keys: draw.chance(700) });
  await store.leases(draw.pick(["", id]), draw.between(1, 4), client.options());
  if (draw.chance(300)) await store.renew(id, client.options());
  if (draw.chance(500)) return;
  const ttlMs = draw.between(1, 5 * client.electionMs);
  await Promise.all([store.revoke(id), store.grant(id, ttlMs)].map(outcomeOf));
}
