import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { type MissingPeer, type PeerFigures, reasonOf } from "../peers/peer-figures.ts";
import { inSteps, log } from "../progress.ts";
import { measureExpiry } from "./expiry.ts";
import { measureRequests, requestParts } from "./requests.ts";
import { type Measure, measureRate, type Row, rows, type Turn } from "./rows.ts";
import {
  type Build,
  type Deployment,
  quorateSystem,
  redisSystems,
  redisVersionOf,
} from "./systems.ts";
import { figureOfRow, type Turns } from "./table.ts";

/** What to compare with what, and for how long. */
export interface RedisPlan {
  /** The words of the rows. */
  readonly only: readonly string[];
  /** The duration of one measurement. */
  readonly seconds: number;
  /** The number of keys that expire together. */
  readonly keyCount: number;
  /** The program of the Redis server. Without it, only Quorate is measured. */
  readonly redis: string | undefined;
  /** Another build of Quorate, which takes turns with this one. */
  readonly against: Build | undefined;
  /** Whether the loads of HTTP servers are lowered to what the machine carries. */
  readonly isAdaptive: boolean;
}

/** The words of the rows that can be measured alone. */
export const redisRows: readonly string[] = [
  ...Object.keys(rows),
  "requests",
  ...requestParts,
  "expiry",
];

const roundCount = 5;
/** Gives the disk time to finish the work of one system before the next one starts. */
const pauseMs = 200;

/** What an application pays for Quorate inside it, beside the same calls to a Redis next to it. */
export async function measureRedis(dir: string, plan: RedisPlan): Promise<PeerFigures> {
  const ms = 1000 * plan.seconds;
  const builds = [{ name: "Quorate" }, ...(plan.against === undefined ? [] : [plan.against])];
  const systems = builds.map(quorateSystem);
  const missing: MissingPeer[] = [];
  let chosen = Object.entries(rows).flatMap(([word, row]) =>
    plan.only.includes(word) ? [row] : [],
  );
  let parts = requestParts.filter(
    (word) => plan.only.includes(word) || plan.only.includes("requests"),
  );
  if (plan.redis !== undefined && (chosen.length > 0 || parts.length > 0)) {
    try {
      log(`beside Redis ${await redisVersionOf(plan.redis)}`);
      systems.push(...redisSystems(plan.redis));
    } catch (error) {
      missing.push({ name: "Redis", reason: reasonOf(error) });
      log(`The comparison with Redis is left out: ${reasonOf(error)}`);
      [chosen, parts] = [[], []];
    }
  }
  const expiring = plan.only.includes("expiry") ? builds : [];
  // A part of the requests takes about as long as two rows.
  const stepCount = Math.max(1, chosen.length + 2 * parts.length + expiring.length);
  const [share, expiryShare] = [chosen.length / stepCount, 1 - expiring.length / stepCount];
  const figures: Figure[] = [];
  await ProcessGroup.with(async (processes) => {
    const field: Deployed[] = [];
    for (const system of chosen.length === 0 ? [] : systems) {
      const deployment = await system.start(processes, dir);
      // A new process needs longer to warm up than a further row does.
      await measureRate(deployment, at(chosen, 0).call, 3 * ms);
      field.push({ name: system.name, deployment });
    }
    for (const row of inSteps(chosen, 0, share)) figures.push(await measureRow(row, field, ms));
  });
  const requests = { ...plan, only: parts, ms };
  figures.push(...(await measureRequests(dir, requests, [share, expiryShare])));
  for (const build of inSteps(expiring, expiryShare)) {
    figures.push(...(await measureExpiry(dir, build, plan.keyCount, ms)));
  }
  return { figures, missing };
}

/** A system that runs. All rows use the same processes, since V8 takes many seconds to compile a service. */
interface Deployed {
  readonly name: string;
  readonly deployment: Deployment;
}

async function measureRow(row: Row, systems: readonly Deployed[], ms: number): Promise<Figure> {
  const field: (Turns & Deployed)[] = [];
  const takeTurn = async (deployment: Deployment, measure: Measure): Promise<Turn> => {
    const turn = await measure(deployment, row.call, ms);
    await Promise.all(deployment.instances.map((each) => each.ask("settle")));
    await delay(pauseMs);
    return turn;
  };
  for (const { name, deployment } of systems) {
    if (row.call === "get") await at(deployment.instances, 0).ask("prepare");
    // Only many clients make enough calls for V8 to compile their path, and a light load has its own.
    const warmUps = [await takeTurn(deployment, measureRate)];
    if (row.measure !== measureRate) warmUps.push(await takeTurn(deployment, row.measure));
    field.push({ name, samples: [], warmUps, deployment });
  }
  for (let round = 0; round < roundCount; round++) {
    // Another system goes first in each round.
    for (const place of field.keys()) {
      const { samples, deployment } = at(field, (round + place) % field.length);
      samples.push(await takeTurn(deployment, row.measure));
    }
  }
  return figureOfRow(row, field);
}
