import { ProcessGroup } from "@quorate/scripts/processes";
import { etcdBuild } from "../etcd/group.ts";
import { buildPeers } from "../peers/peer-builds.ts";
import type { PeerFigures } from "../peers/peer-figures.ts";
import { inSteps, log } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { NetworkGroup } from "./group.ts";
import { type Outcome, type Overload, runOverload } from "./overload.ts";
import { nameOf, type Row, rowsOf } from "./rows.ts";
import { figuresOf } from "./targets.ts";

/** What `--network` measures. */
export interface NetworkPlan {
  /** Some of `networkWords`. */
  readonly only: readonly string[];
  readonly against: Build | undefined;
  readonly isQuick: boolean;
}

interface Setting extends NetworkPlan {
  readonly dir: string;
  readonly etcd: string | undefined;
}

const overloads: Record<Row["bottleneck"], Omit<Overload, "place" | "factor">> = {
  link: { bottleneck: { kind: "link", megabitsPerSecond: 20 }, bytes: 16_384, ms: 30_000 },
  disk: { bottleneck: { kind: "disk", megabytesPerSecond: 8 }, bytes: 16_384, ms: 30_000 },
  processor: { bottleneck: { kind: "processor" }, bytes: 200, ms: 20_000 },
};

/** Overloads a new group for each row. A row whose group does not last is reported as missing. */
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
  const sizeMaxOf = ({ bottleneck, system }: Row): number =>
    system === "etcd" ? 2 : { link: 3, disk: 2, processor: 1 }[bottleneck];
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
    const outcome = await ProcessGroup.with((processes) => runRow(processes, row, setting));
    const { okCount, codes } = outcome.writes;
    log(`${name}: the writes ended as ${JSON.stringify({ ok: okCount, ...codes })}`);
    const figures = figuresOf(outcome).map((each) => ({ ...each, name: `${name}: ${each.name}` }));
    return { figures, missing: [] };
  } catch (error) {
    return { figures: [], missing: [{ name, reason: String(error) }] };
  }
}

async function runRow(processes: ProcessGroup, row: Row, setting: Setting): Promise<Outcome> {
  const { system, place, build } = row;
  const { dir, etcd, against, isQuick } = setting;
  const first = build === "old" || build === "old-leader" ? against?.library : undefined;
  const rest = build === "old" || build === "new-leader" ? against?.library : undefined;
  const libraries = [first, rest, rest];
  const group = await NetworkGroup.start(processes, { system, libraries, etcd, dir });
  if (first !== rest) await group.ask(1, "lead");
  const usual = overloads[row.bottleneck];
  const ms = isQuick ? 10_000 : usual.ms;
  return runOverload(group, { ...usual, place, factor: Number.parseFloat(row.factor), ms });
}
