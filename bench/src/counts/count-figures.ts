import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { type ReplicaGroup, withGroup } from "../replica-group.ts";
import type { Counted } from "./counted.ts";
import { type CountedLoad, countLoad, startCounted } from "./replica-counts.ts";
import { Samples } from "../samples.ts";
import type { ReplicaCounts } from "./replica-meters.ts";

const voters = 3;

/** The countable costs of an entry, which are the same on every machine. */
export function measureCounts(dir: string, rounds: number): Promise<Figure[]> {
  return withGroup(
    dir,
    (at) => startCounted(voters, at),
    (group) => loadFigures(group, rounds),
  );
}

async function loadFigures(group: ReplicaGroup, rounds: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const clients of inSteps([1, 64, 256, 1024])) {
    const writes = clients === 1 ? 200 : clients * 40;
    const counted = await countRounds(group, { clients, bytes: 16, writes }, rounds);
    figures.push(...shareFigures(counted, clients));
  }
  return [...figures, await collectionFigure(group, rounds)];
}

/** How often long commands make a follower mark its whole heap, which depends on the habits of V8. */
export async function collectionFigure(group: ReplicaGroup, rounds: number): Promise<Figure> {
  const load = { clients: 256, bytes: 4096, writes: 2 ** 17 };
  const counted = await countRounds(group, load, rounds);
  const perGibibyte = ({ fullCollections }: ReplicaCounts): number =>
    (fullCollections * 2 ** 30) / load.bytes;
  return {
    group: "counts",
    better: "less",
    name: `full collections of a follower, ${voters} voters, 256 clients, 4 KiB`,
    unit: "per GiB",
    ...medianOf(counted, (round) => round.follower(perGibibyte)),
  };
}

/** The same load several times: some rounds include rare costs, such as a new segment. */
type CountedRounds = readonly Counted<ReplicaCounts>[];

async function countRounds(
  group: ReplicaGroup,
  counted: CountedLoad,
  rounds: number,
): Promise<CountedRounds> {
  const all: Counted<ReplicaCounts>[] = [];
  for (let round = 0; round < rounds; round++) all.push(await countLoad(group, counted));
  return all;
}

/** The median of the rounds, with their range. */
function medianOf(
  rounds: CountedRounds,
  of: (round: Counted<ReplicaCounts>) => number,
): Pick<Figure, "value" | "spread"> {
  const { median, min, max } = new Samples(rounds.map(of));
  return { value: median, spread: [min, max] };
}

/** The costs that clients share: the more clients, the less for each. */
function shareFigures(rounds: CountedRounds, clients: number): readonly Figure[] {
  const from = `${voters} voters, ${clientsOf(clients)}, 16 B`;
  const figure = (
    name: string,
    unit: string,
    of: (round: Counted<ReplicaCounts>) => number,
  ): Figure => {
    const common = { group: "counts", better: "less" } as const;
    return { ...common, name: `${name}, ${from}`, unit, ...medianOf(rounds, of) };
  };
  const syncs = ({ syncs: count }: ReplicaCounts): number => count;
  const calls = ({ systemCalls }: ReplicaCounts): number => systemCalls;
  const floor = { name: "one for all clients", value: 1 / clients };
  const framesFloor = { name: "2(n−1) for all clients", value: (2 * (voters - 1)) / clients };
  const callFigures = [
    figure("read and write calls of the leader", "calls", (round) => round.leader(calls)),
    figure("read and write calls of a follower", "calls", (round) => round.follower(calls)),
  ];
  return [
    { ...figure("data syncs of the leader", "syncs", (round) => round.leader(syncs)), floor },
    { ...figure("data syncs of a follower", "syncs", (round) => round.follower(syncs)), floor },
    {
      ...figure("frames of the group", "frames", (round) => round.group(({ frames }) => frames)),
      floor: framesFloor,
    },
    ...callFigures.filter(({ value }) => value > 0),
  ];
}

function clientsOf(count: number): string {
  return count === 1 ? "a lone client" : `${count} clients`;
}
