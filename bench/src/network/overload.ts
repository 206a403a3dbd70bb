import { setTimeout as delay } from "node:timers/promises";
import { peakBytesOf } from "../process-memory.ts";
import type { NetworkGroup } from "./group.ts";
import type { Tally } from "./tasks.ts";

/** What limits the rate of a group's writes. */
export type Bottleneck =
  | { readonly kind: "link"; readonly megabitsPerSecond: number }
  | { readonly kind: "disk"; readonly megabytesPerSecond: number }
  | { readonly kind: "processor" };

/** Writes that start at one member without waiting for answers. */
export interface Overload {
  readonly bottleneck: Bottleneck;
  readonly place: "leader" | "follower";
  /** The rate of the writes, as a multiple of the capacity. */
  readonly factor: number;
  readonly bytes: number;
  readonly ms: number;
}

/** How a group fared under an overload. */
export interface Outcome {
  readonly overload: Overload;
  /** The writes a second that the bottleneck allows. */
  readonly capacity: number;
  readonly writes: Tally;
  /** The reads of each member, from the start of the overload until five seconds after its end. */
  readonly reads: readonly Tally[];
  /** A light load of writes before the overload. */
  readonly before: Tally;
  /** The same load, from five seconds after the overload. */
  readonly after: Tally;
  readonly electionCount: number;
  /** Whether the overloaded member has kept its lock, if the system has locks. */
  readonly isLockKept: boolean | undefined;
  /** The highest resident memory of any member. */
  readonly peakBytes: number;
}

const recoveryMs = 5000;
const lightMs = 3000;

/** Gives `group` the bottleneck, and takes the group through a light load, the overload and a light load. */
export async function runOverload(group: NetworkGroup, overload: Overload): Promise<Outcome> {
  const { place, factor, bytes, ms } = overload;
  const memberAtPlace = async (): Promise<number> => {
    const leader = await group.leader();
    return place === "leader" ? leader : (leader % group.running.length) + 1;
  };
  const capacity = await narrow(group, await memberAtPlace(), overload);
  const id = await memberAtPlace();
  const write = (perSecond: number, forMs: number): Promise<Tally> =>
    group.ask(id, "load", { call: "write", bytes, perSecond, ms: forMs });
  const read = (reader: number): Promise<Tally> =>
    group.ask(reader, "load", { call: "read", perSecond: 5, ms: ms + recoveryMs });
  const lightRate = Math.min(20, capacity / 10);

  const before = await write(lightRate, lightMs);
  const term = await group.term();
  await group.ask(id, "lock");
  // The phases follow the clock, since the last calls of one may end long after the next has begun.
  const [writes, reads, , after] = await Promise.all([
    write(factor * capacity, ms),
    Promise.all(group.running.map(read)),
    delay(ms).then(() => write(lightRate, recoveryMs)),
    delay(ms + recoveryMs).then(() => write(lightRate, lightMs)),
  ]);
  return {
    overload,
    capacity,
    writes,
    reads,
    before,
    after,
    isLockKept: await group.ask(id, "unlock"),
    electionCount: (await group.term()) - term,
    peakBytes: Math.max(...group.running.map((each) => peakBytesOf(group.processOf(each).pid))),
  };
}

/** Slows the links or the disks, and returns the capacity for writes at the member `id`. */
async function narrow(group: NetworkGroup, id: number, overload: Overload): Promise<number> {
  const { bottleneck, bytes } = overload;
  const { machines } = group;
  if (bottleneck.kind === "link") {
    machines.setAllLinks({ roundTripMs: 20, ...bottleneck });
    return (bottleneck.megabitsPerSecond * 1e6) / 8 / bytes;
  }
  machines.setAllLinks({ roundTripMs: 1 });
  if (bottleneck.kind === "disk") {
    for (const each of machines.ids) machines.setDisk(each, { syncMs: 3, ...bottleneck });
  }
  // A disk's capacity is measured too, since a member also writes snapshots and prepares files.
  const clients = bottleneck.kind === "disk" ? 64 : 256;
  const waiting = await group.ask(id, "load", { call: "write", bytes, clients, ms: 10_000 });
  return waiting.steadyPerSecond;
}
