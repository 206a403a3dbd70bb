import { none } from "@quorate/core";
import type { GroupTrouble, Host, HostStatus, InspectedCopy } from "@quorate/host";
import {
  explain,
  type Finding,
  innerOf,
  type ReplicaCounters,
  type ReplicaEvent,
  type ReplicaStatus,
  setInner,
} from "@quorate/runtime";
import { type FigureMetric, gauge, type Sample } from "./metric.ts";

/** What the metrics of a host are read from. */
interface HostFigures extends HostStatus {
  readonly findings: readonly Finding[];
  readonly troubles: readonly GroupTrouble[];
  /** By the names of the groups and sets of shards that have series of their own, and `others`. */
  readonly sets: ReadonlyMap<string, SetFigures>;
  /**
   * The host's status in the catalog's group, with the counters, queues and sizes of all its copies
   * added.
   */
  readonly summed: ReplicaStatus;
}

/** The open copies of a set, and what all its copies have counted, also those that have closed. */
interface SetFigures {
  readonly copies: ReplicaStatus[];
  readonly counters: ReplicaCounters[];
}

/** How many groups get series for their trouble. */
const troubledCountMax = 100;

/** Stands for all sets without series of their own. */
const others = "";

/** A host as if it were one replica: it follows the copies, and sums them up when asked. */
export class MeasuredHost {
  readonly #host: Host;
  readonly #named: readonly string[];
  readonly #open = new Set<InspectedCopy>();
  /** What closed copies had counted, so that no sum falls when a copy moves away. */
  readonly #closed = new Map<string, ReplicaCounters>();
  #figures: HostFigures | undefined;

  /** `onEvent` gets the events of all copies. */
  constructor(host: Host, named: readonly string[], onEvent: (event: ReplicaEvent) => void) {
    this.#host = host;
    this.#named = named;
    setInner(this, innerOf(host));
    host.inspector.followCopies((copy) => {
      this.#open.add(copy);
      copy.replica.subscribe(onEvent);
      return () => {
        this.#open.delete(copy);
        const { counters } = copy.replica.status();
        const before = this.#closed.get(this.#keyOf(copy));
        this.#closed.set(this.#keyOf(copy), before ? added(before, counters) : counters);
      };
    });
  }

  status(): ReplicaStatus {
    return this.figures().summed;
  }

  subscribe(listener: (event: ReplicaEvent) => void): () => void {
    return this.#host.inspector.catalog.subscribe(listener);
  }

  /**
   * Returns the host's figures. They are kept until the next microtask, so all metrics of one
   * answer see the same ones.
   */
  figures(): HostFigures {
    if (this.#figures !== undefined) return this.#figures;
    queueMicrotask(() => (this.#figures = undefined));
    const sets = new Map<string, SetFigures>();
    for (const key of [others, ...this.#named]) {
      const closed = this.#closed.get(key);
      sets.set(key, { copies: [], counters: closed ? [closed] : [] });
    }
    for (const copy of this.#open) {
      const [status, set] = [copy.replica.status(), sets.get(this.#keyOf(copy))];
      set?.copies.push(status);
      set?.counters.push(status.counters);
    }
    const host = this.#host;
    const summed = summedStatus(host.inspector, [...sets.values()]);
    return (this.#figures = { ...host.status(), ...host.inspector.diagnose(), sets, summed });
  }

  #keyOf({ set }: InspectedCopy): string {
    return this.#named.includes(set) ? set : others;
  }
}

function summedStatus(
  { catalog, hostOf }: Host["inspector"],
  sets: readonly SetFigures[],
): ReplicaStatus {
  const own = catalog.status();
  const all = [own, ...sets.flatMap(({ copies }) => copies)];
  return {
    ...own,
    counters: sets.flatMap(({ counters }) => counters).reduce(added, own.counters),
    pending: all.map(({ pending }) => pending).reduce(added),
    overload: all.find(({ overload }) => overload !== undefined)?.overload,
    slowMembers: all
      .flatMap(({ slowMembers = [] }) => slowMembers)
      .map((slow) => ({
        ...slow,
        id: hostOf(slow.id),
        peer: slow.peer === undefined ? undefined : hostOf(slow.peer),
      })),
    logBytes: sum(all, ({ logBytes }) => logBytes),
    unpersistedBytes: sum(all, ({ unpersistedBytes }) => unpersistedBytes),
    unappliedBytes: sum(all, ({ unappliedBytes }) => unappliedBytes),
    uncommittedBytes: sum(all, ({ uncommittedBytes }) => uncommittedBytes),
    memory: {
      ...own.memory,
      stateBytes: sum(all, ({ memory }) => memory.stateBytes),
      logBytes: sum(all, ({ memory }) => memory.logBytes),
    },
  };
}

/** What is counted over copies: for the host as `quorate_host_…` and for a set as `quorate_group_…`. */
const overCopies: readonly (readonly [string, string, (status: ReplicaStatus) => number])[] = [
  ["leaders", "Copies that lead their group.", ({ role }) => Number(role === "leader")],
  ["leaderless_copies", "Copies that know no leader.", ({ leader }) => Number(leader === none)],
  [
    "apply_lag_entries",
    "Committed entries that are not yet applied.",
    ({ commitIndex, appliedIndex }) => commitIndex - appliedIndex,
  ],
  [
    "peer_lag_entries",
    "Entries that leaders here have and their slowest followers are not known to have.",
    ({ last, progress }) => Math.max(0, ...progress.map((peer) => last.index - peer.matchIndex)),
  ],
];

const copyStates = ["unclaimed", "opening", "running", "full", "failed"] as const;

/** The metrics that only a host has. */
export const hostMetrics: readonly FigureMetric<HostFigures>[] = [
  gauge("quorate_hosts", "Hosts, by whether this one hears them.", ["state"], ({ hosts }) => [
    [sum(hosts, ({ isAlive }) => Number(isAlive)), "up"],
    [sum(hosts, ({ isAlive }) => Number(!isAlive)), "down"],
  ]),
  gauge("quorate_groups", "Groups on all hosts.", [], ({ groups }) => [[groups.length]]),
  gauge("quorate_moving_groups", "Groups of which a copy is moving.", [], ({ groups }) => [
    [sum(groups, ({ isMoving }) => Number(isMoving))],
  ]),
  gauge("quorate_host_copies", "Copies on this host, by state.", ["state"], ({ groups }) =>
    copyStates.map((state) => [sum(groups, (group) => Number(group.state === state)), state]),
  ),
  gauge("quorate_host_findings", "Findings of this host.", ["code", "severity"], ({ findings }) =>
    findings.map(({ code, severity }) => [1, code, severity]),
  ),
  gauge(
    "quorate_host_troubled_groups",
    "Groups with a warning or an error.",
    [],
    ({ troubles }) => [[namesIn(troubles).length]],
  ),
  gauge(
    "quorate_group_findings",
    `Warnings and errors of the ${troubledCountMax} groups with the most serious ones.`,
    ["group", "code", "severity"],
    ({ troubles }) => {
      const shown = new Set(namesIn(troubles).slice(0, troubledCountMax));
      return troubles
        .filter(({ name }) => shown.has(name))
        .map(({ name, code, severity }) => [1, name, code, severity]);
    },
  ),
  ...overCopies.flatMap(([name, help, read]) => [
    gauge<HostFigures>(`quorate_host_${name}`, help, [], ({ sets }) => [
      [sum([...sets.values()], ({ copies }) => sum(copies, read))],
    ]),
    ofSets(`quorate_group_${name}`, help, ({ copies }) => sum(copies, read)),
  ]),
  ofSets("quorate_group_copies", "Copies that are open here.", ({ copies }) => copies.length),
  ofSets(
    "quorate_group_troubled_copies",
    "Copies with a warning or an error.",
    ({ copies }, name, { troubles }) =>
      sum(copies, (status) => Number(explain(status).some(({ severity }) => severity !== "info"))) +
      namesIn(troubles.filter(({ set, lacksCopy }) => set === name && lacksCopy)).length,
  ),
  ofSets("quorate_group_log_bytes", "Total size of the logs' files.", ({ copies }) =>
    sum(copies, ({ logBytes }) => logBytes),
  ),
  ofSets("quorate_group_memory_bytes", "Memory that the states and the logs take.", ({ copies }) =>
    sum(copies, ({ memory }) => memory.stateBytes + memory.logBytes),
  ),
  ofSets("quorate_group_writes_total", "Proposals made here that were applied.", ({ counters }) =>
    sum(counters, ({ proposals }) => proposals.applied),
  ),
  ofSets("quorate_group_reads_total", "Reads that were answered here.", ({ counters }) =>
    sum(counters, ({ reads }) => reads.answered),
  ),
];

/** A metric with a series for each set that was asked for. */
function ofSets(
  name: string,
  help: string,
  read: (set: SetFigures, name: string, host: HostFigures) => number,
): FigureMetric<HostFigures> {
  const samples = (host: HostFigures): Sample[] =>
    [...host.sets]
      .filter(([key]) => key !== others)
      .map(([key, set]) => [read(set, key, host), key]);
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return { name, type, help, labels: ["group"], read: samples };
}

/** The groups that have `troubles`, in their order. */
function namesIn(troubles: readonly GroupTrouble[]): string[] {
  return [...new Set(troubles.map(({ name }) => name))];
}

function sum<Item>(items: readonly Item[], read: (item: Item) => number): number {
  return items.reduce((total, item) => total + read(item), 0);
}

/** Adds two objects of one shape, number by number. */
function added<Numbers extends object>(one: Numbers, other: Numbers): Numbers {
  const total = { ...one };
  for (const [key, value] of Object.entries(other)) {
    const before: unknown = Reflect.get(one, key);
    Reflect.set(
      total,
      key,
      typeof before === "number" ? before + value : added(Object(before), value),
    );
  }
  return total;
}
