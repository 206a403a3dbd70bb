import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import type { LinkQuality } from "@quorate/scripts/machines";
import type { Figure } from "../figure.ts";
import { Samples } from "../samples.ts";
import type { NetworkGroup } from "./group.ts";
import type { Layout } from "./rows.ts";
import type { System } from "./service.ts";
import { figure } from "./targets.ts";
import type { CallKind, Timing } from "./tasks.ts";
import { type Call, callDuring, failedCountOf, timeOf } from "./traffic.ts";

/** A link between two zones of one region. */
export const zoneLink: LinkQuality = { roundTripMs: 2 };
const localLink = { roundTripMs: 0.2 };
const regionLink = { roundTripMs: 60 };

/** The link between the leader and a follower, and the links of the third voter. */
const links: Record<Layout, readonly [LinkQuality, LinkQuality]> = {
  "one-zone": [localLink, localLink],
  "three-zones": [zoneLink, zoneLink],
  "one-far": [zoneLink, regionLink],
  "three-regions": [regionLink, regionLink],
};
const failoverMsMax = 30_000;

/** Measures single calls at each member, and how long writes pause when the leader is lost. */
export async function measureLayout(
  group: NetworkGroup,
  layout: Layout,
  system: System,
  isQuick: boolean,
): Promise<readonly Figure[]> {
  const [callCount, lossCount] = isQuick ? [5, 1] : [21, 5];
  const kinds: readonly CallKind[] = system.startsWith("store")
    ? ["write", "read", "lock"]
    : ["write", "read"];
  // V8 compiles the code of the calls while the links are still fast.
  for (const kind of kinds) {
    await Promise.all(group.running.map((id) => timingsOf(group, id, kind, 10 * callCount)));
  }
  const { third, ...near } = await arrange(group, layout);
  const places = layout === "one-far" ? { ...near, "far follower": third } : near;
  const figures: Figure[] = [];
  let failedCount = 0;
  for (const [place, id] of Object.entries(places)) {
    for (const kind of kinds) {
      const timings = await timingsOf(group, id, kind, callCount);
      failedCount += failedCountOf(timings);
      figures.push(medianOf(`${place}'s ${kind}`, timings.map(timeOf)));
    }
  }
  for (const loss of ["killed", "cut off"] as const) {
    const times: number[] = [];
    while (times.length < lossCount) times.push(await failoverMs(group, layout, loss));
    figures.push(medianOf(`leader ${loss}`, times));
  }
  return [...figures, figure("failed", failedCount, "", "less", 0)];
}

/** Lays the links out around the present leader, and lets the members get used to them. */
async function arrange(
  group: NetworkGroup,
  layout: Layout,
): Promise<Record<"leader" | "follower" | "third", number>> {
  const leader = await group.leader();
  const others = group.othersThan(leader);
  const [follower, third] = [at(others, 0), at(others, 1)];
  group.machines.setLink(leader, follower, links[layout][0]);
  group.machines.setLinksOf(third, links[layout][1]);
  await callDuring(group, group.running, () => delay(2000));
  return { leader, follower, third };
}

async function timingsOf(
  group: NetworkGroup,
  id: number,
  kind: CallKind,
  count: number,
): Promise<readonly Timing[]> {
  const timings: Timing[] = [];
  for (; timings.length < count; await delay(10)) timings.push(await group.ask(id, "time", kind));
  return timings;
}

/** The time from the loss of the leader until a write succeeds that a follower has begun since. */
async function failoverMs(
  group: NetworkGroup,
  layout: Layout,
  loss: "killed" | "cut off",
): Promise<number> {
  const { leader, follower } = await arrange(group, layout);
  const lossMs = performance.now();
  if (loss === "killed") await group.kill(leader);
  else group.machines.setLinksOf(leader, { lossShare: 1 });
  const firstSuccessMs = (calls: readonly Call[]): number =>
    Math.min(
      ...calls.map((call) => (call.kind === "write" ? call.startMs + timeOf(call) : Infinity)),
    );
  const untilWritten = async (calls: readonly Call[]): Promise<void> => {
    while (firstSuccessMs(calls) === Infinity && performance.now() < lossMs + failoverMsMax) {
      await delay(50);
    }
    group.machines.setAllLinks({});
  };
  const calls = await callDuring(group, [follower], untilWritten, 100);
  if (loss === "killed") await group.startMember(leader);
  return firstSuccessMs(calls) - lossMs;
}

function medianOf(name: string, times: readonly number[]): Figure {
  const { median, min, max } = new Samples(times);
  return { spread: [min, max], ...figure(name, median, "ms", "less") };
}
