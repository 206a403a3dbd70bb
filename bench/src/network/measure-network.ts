import { ProcessGroup } from "@quorate/scripts/processes";
import { etcdBuild } from "../etcd/group.ts";
import type { Figure } from "../figure.ts";
import { buildPeers } from "../peers/peer-builds.ts";
import type { PeerFigures } from "../peers/peer-figures.ts";
import { inSteps, log } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { measureEven } from "./even.ts";
import { faultFigures, runFault } from "./faults.ts";
import { NetworkGroup } from "./group.ts";
import { measureLayout } from "./layouts.ts";
import { type Overload, runOverload } from "./overload.ts";
import { nameOf, type Row, rowsOf } from "./rows.ts";
import { figuresOf } from "./targets.ts";
import { failuresOf } from "./traffic.ts";

/** What `--network` measures. */
export interface NetworkPlan {
  /** Some of `networkWords`. */
  readonly only: readonly string[];
  readonly against: Build | undefined;
  readonly isQuick: boolean;
  /** How long a group is watched after a fault, or in an even scene. */
  readonly minutes: number;
}

interface Setting extends NetworkPlan {
  readonly dir: string;
  readonly etcd: string | undefined;
}

const overloads: Record<Overload["bottleneck"]["kind"], Omit<Overload, "place" | "factor">> = {
  link: { bottleneck: { kind: "link", megabitsPerSecond: 20 }, bytes: 16_384, ms: 30_000 },
  disk: { bottleneck: { kind: "disk", megabytesPerSecond: 8 }, bytes: 16_384, ms: 30_000 },
  processor: { bottleneck: { kind: "processor" }, bytes: 200, ms: 20_000 },
};

/** Starts a new group for each row. A row whose group does not last is reported as missing. */
export async function measureNetwork(dir: string, plan: NetworkPlan): Promise<PeerFigures> {
  const wanted = rowsOf(plan.only, plan.against !== undefined);
  const hasEtcd = wanted.some(({ system }) => system === "etcd");
  const peers = await buildPeers(hasEtcd ? [{ name: "etcd", build: etcdBuild }] : [], log);
  const etcd = peers.built[0]?.program.command;
  const rows = wanted.filter(({ system }) => system !== "etcd" || etcd !== undefined);
  const parts: PeerFigures[] = [];
  for (const turn of inSteps(turnsOf(rows))) {
    parts.push(...(await Promise.all(turn.map((row) => measureRow(row, { dir, etcd, ...plan })))));
  }
  return {
    figures: parts.flatMap(({ figures }) => figures),
    missing: [peers, ...parts].flatMap(({ missing }) => missing),
  };
}

/** Divides `rows` into turns, whose rows run side by side and still leave two cores partly idle. */
function turnsOf(rows: readonly Row[]): readonly (readonly Row[])[] {
  const sizeMaxOf = ({ kind, scene, system }: Row): number => {
    if (kind !== "overload") return kind === "layout" ? 1 : 3;
    return system === "etcd" ? 2 : { link: 3, disk: 2, processor: 1 }[scene];
  };
  const turns: Row[][] = [];
  for (const row of rows) {
    const last = turns.at(-1);
    if (last && [row, ...last].every((each) => last.length < sizeMaxOf(each))) last.push(row);
    else turns.push([row]);
  }
  return turns;
}

async function measureRow(row: Row, setting: Setting): Promise<PeerFigures> {
  const name = nameOf(row);
  try {
    const own = await ProcessGroup.with(async (processes) =>
      runRow(await groupOf(processes, row, setting), row, setting),
    );
    const figures = own.map((each) => ({ ...each, name: `${name}: ${each.name}` }));
    return { figures, missing: [] };
  } catch (error) {
    return { figures: [], missing: [{ name, reason: String(error) }] };
  }
}

async function groupOf(processes: ProcessGroup, row: Row, setting: Setting): Promise<NetworkGroup> {
  const { system, build } = row;
  const { dir, etcd, against } = setting;
  const size = Number.parseInt(row.size ?? "3", 10);
  const first = build === "old" || build === "old-leader" ? against?.library : undefined;
  const rest = build === "old" || build === "new-leader" ? against?.library : undefined;
  const libraries = Array.from({ length: size }, (_, index) => (index === 0 ? first : rest));
  const group = await NetworkGroup.start(processes, { system, size, libraries, etcd, dir });
  if (first !== rest) await group.ask(1, "lead");
  return group;
}

async function runRow(
  group: NetworkGroup,
  row: Row,
  plan: NetworkPlan,
): Promise<readonly Figure[]> {
  const { kind, scene, system, place = "leader", factor = "1x" } = row;
  const watchMs = plan.minutes * 60_000;
  if (kind === "layout") return measureLayout(group, scene, system, plan.isQuick);
  if (kind === "even") return measureEven(group, scene, watchMs);
  if (kind === "fault") {
    const course = await runFault(group, scene, watchMs);
    log(`${nameOf(row)}: the failures were ${JSON.stringify(failuresOf(course.calls))}`);
    return faultFigures(course);
  }
  const usual = overloads[scene];
  const ms = plan.isQuick ? 10_000 : usual.ms;
  const outcome = await runOverload(group, {
    ...usual,
    place,
    factor: Number.parseFloat(factor),
    ms,
  });
  const { okCount, codes } = outcome.writes;
  log(`${nameOf(row)}: the writes ended as ${JSON.stringify({ ok: okCount, ...codes })}`);
  return figuresOf(outcome);
}
