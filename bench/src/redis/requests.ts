import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure, PeerValue } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";
import { Audience } from "./audience.ts";
import { deployThrice } from "./deploys.ts";
import { type LimiterName, tolerance } from "./limited-server.ts";
import { fullLoad, lightLoad, type Site, type SiteLoad, type SiteTurn } from "./request-turns.ts";
import { sum } from "./rows.ts";
import { type Instance, plainName, quorateSystem, redisSystems, startGroup } from "./systems.ts";

/** A figure of a load. Its target is how many times as good as plain Redis the tolerant limit must be. */
type Column = readonly [name: string, unit: string, ratioMin?: number];

/** A load, with the figures that it gives. */
interface Part {
  readonly title: string;
  readonly load: SiteLoad;
  readonly columns: readonly Column[];
  readonly hasTargets?: boolean;
  /** Whether the exact limiter takes turns, too. */
  readonly hasExact?: boolean;
  readonly isAfterDeploys?: boolean;
  readonly instanceCount?: number;
}

/** A site with its results so far. */
interface Entrant {
  readonly site: Site;
  readonly turns: SiteTurn[];
  /** The requests that have failed before the first round. */
  failedCount: number;
}

const roundCount = 5;
/** A tolerant limit sends its counts at least this often. */
const periodMs = 5000;

const fullColumns: readonly Column[] = [
  ["requests", "/s", 1],
  ["processor time at full load", "µs", 1],
  ["answered at once at full load", "%"],
  ["refused at full load", "%"],
];
const lightColumns: readonly Column[] = [
  ["median wait at 900 a second", "ms", 3],
  ["99th percentile of that wait", "ms"],
  ["processor time at 900 a second", "µs", 1],
  ["answered at once at 900 a second", "%"],
  ["refused at 900 a second", "%"],
];
const full = { load: fullLoad, columns: fullColumns };
const light = { load: lightLoad(1), columns: lightColumns };
const fresh = { title: "three instances", hasTargets: true };
const deployed = { title: "after three deploys", hasTargets: true, isAfterDeploys: true };

const parts: Readonly<Record<string, Part>> = {
  full: { ...fresh, ...full },
  light: { hasExact: true, ...fresh, ...light },
  "deployed-light": { ...deployed, ...light },
  six: { title: "six instances", instanceCount: 6, ...light },
  pages: { title: "pages of ten requests", load: lightLoad(10), columns: lightColumns },
};

/** The words of the parts that can be measured alone. */
export const requestParts: readonly string[] = Object.keys(parts);

/** The name of the servers with an exact `rateLimit`. */
export const exactName = "exact";
/** The name of the servers whose `rateLimit` has a tolerance. */
export const tolerantName: string = `tolerance ${tolerance}`;

/** Which HTTP servers are measured, and how. */
export interface RequestPlan {
  /** The program of the Redis server. Without it, only Quorate's limiters are measured. */
  readonly redis: string | undefined;
  /** The words of the parts. */
  readonly only: readonly string[];
  /** The duration of one measurement. */
  readonly ms: number;
  /** Whether the loads are lowered to what the machine carries. */
  readonly isAdaptive: boolean;
}

/**
 * Measures HTTP servers that limit each request. The value of a figure is that of the tolerant limit, and
 * the other limiters are its peers. The progress is reported between the two `shares`.
 */
export async function measureRequests(
  dir: string,
  plan: RequestPlan,
  shares: readonly [from: number, to: number],
): Promise<Figure[]> {
  const { only, ms, isAdaptive } = plan;
  const isQuick = ms < 1000;
  const chosen = Object.entries(parts).filter(([word]) => only.includes(word));
  const figures: Figure[] = [];
  for (const [, part] of inSteps(chosen, ...shares)) {
    await ProcessGroup.with(async (processes) => {
      const field = await startField(processes, part, { dir, isQuick, ...plan });
      await takeTurns(field, part.load, isQuick ? ms : Math.ceil(ms / periodMs) * periodMs);
      figures.push(...figuresOf(part, field, isAdaptive));
    });
  }
  return figures;
}

/** Starts the sites of `part` with no data. The tolerant one is the first. */
async function startField(
  processes: ProcessGroup,
  { hasExact = false, isAfterDeploys = false, instanceCount = 3 }: Part,
  { dir, redis, isQuick, isAdaptive }: RequestPlan & { dir: string; isQuick: boolean },
): Promise<Entrant[]> {
  const build = { name: "Quorate" };
  const entrant = (
    name: string,
    limiter: LimiterName,
    deployment: Site["deployment"],
    audience = new Audience(),
  ): Entrant => {
    // A quick look leaves out the work that is left for later.
    const lateMs = limiter === "tolerant" ? periodMs : 0;
    const lagMs = isQuick ? 100 : lateMs + 200;
    return {
      site: { name, limiter, deployment, audience, lagMs, isAdaptive },
      turns: [],
      failedCount: 0,
    };
  };
  const fleet = await startGroup(processes, dir, build);
  if (instanceCount > 3) await fleet.start(instanceCount - 3);
  const audience = new Audience();
  const failedCount = isAfterDeploys
    ? await deployThrice(fleet, audience, isQuick ? 100 : 1000, isAdaptive)
    : 0;
  const field = [
    { ...entrant(tolerantName, "tolerant", alone(fleet.running), audience), failedCount },
  ];
  if (hasExact) {
    field.push(entrant(exactName, "exact", await quorateSystem(build).start(processes, dir)));
  }
  if (redis !== undefined) {
    const deployment = await at(redisSystems(redis, instanceCount), 0).start(processes, dir);
    field.push(entrant(plainName, "redis", deployment));
  }
  return field;
}

/** Describes instances that use no other process. */
function alone(instances: readonly Instance[]): Site["deployment"] {
  return { instances, pids: instances.map(({ pid }) => pid) };
}

async function takeTurns(field: readonly Entrant[], load: SiteLoad, ms: number): Promise<void> {
  // Only a full load makes enough calls for V8 to compile the path of a limiter.
  for (const each of field) {
    each.failedCount += (await fullLoad({ ...each.site, lagMs: 0 }, ms)).failedCount;
  }
  for (let round = 0; round < roundCount; round++) {
    // Another site goes first in each round.
    for (const place of field.keys()) {
      const { site, turns } = at(field, (round + place) % field.length);
      turns.push(await load(site, ms));
    }
  }
}

function figuresOf(
  { title, columns, hasTargets = false }: Part,
  field: readonly Entrant[],
  isAdaptive: boolean,
): Figure[] {
  return columns.map(([subject, unit, ratioMin], column): Figure => {
    const all = field.map(({ site, turns, failedCount }): PeerValue => {
      const { median, min, max } = new Samples(turns.map(({ values }) => at(values, column)));
      return {
        name: site.name,
        value: median,
        spread: [min, max],
        failedCount: failedCount + sum(turns.map((turn) => turn.failedCount)),
        ...(hasTargets && site.name === plainName && ratioMin !== undefined && { ratioMin }),
      };
    });
    const name = `${title}: ${isAdaptive ? subject.replace("at 900", "at up to 900") : subject}`;
    const better = unit === "/s" || subject.startsWith("answered at once") ? "more" : "less";
    return { ...at(all, 0), group: "requests", name, unit, better, peers: all.slice(1) };
  });
}
