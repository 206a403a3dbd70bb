import { membersOf, type NodeId } from "@quorate/core";
import { type KvAnswer, type KvQuery, storeFormat } from "@quorate/store";
import { missBound, waitWithin } from "../../engine/patience.ts";
import { WholeLivenessFailure, type WholeStall } from "../checks/liveness.ts";
import { electionMsOf, type WholePlan } from "../plan/plan.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { HealedGroup } from "../world/service.ts";
import type { WholeWorld } from "../world/world.ts";
import { textOf } from "./checkers/call.ts";
import type { CheckedStore } from "./clients/checked-store.ts";
import { outcomeOf } from "./clients/client.ts";
import type { ReferenceStore } from "./model/reference-store.ts";

/** A store whose group has recovered. */
interface Recovered {
  readonly world: WholeWorld<KvQuery, KvAnswer>;
  readonly reference: ReferenceStore;
  readonly stores: ReadonlyMap<NodeId, CheckedStore>;
  readonly workloads: ReadonlySet<number>;
}

/**
 * Within a bounded time, a group whose members all run must switch its format, all clients must have had
 * their answers and their changes, and all leases must have ended. Throws `WholeLivenessFailure`.
 */
export async function demandStoreLiveness(
  store: Recovered,
  { members, boundMs }: HealedGroup,
): Promise<void> {
  const { world, reference, stores, workloads } = store;
  const demand = (stall: WholeStall, isDone: () => boolean): Promise<void> =>
    waitWithin(
      () => passTime(world, boundMs, isDone),
      () => {
        const left = textOf({ workloads: [...workloads], leases: reference.state.leases });
        return new WholeLivenessFailure(
          stall,
          `${Math.ceil(boundMs)} ms without faults leave ${left}`,
        );
      },
    );
  if (
    reference.state.format < storeFormat &&
    membersOf(world.group.newest).every((id) => members.includes(id))
  ) {
    for (const id of members) {
      if (stores.get(id)?.member.status().format.newest !== world.plan.heldFormat) continue;
      world.host(id).crash("kill", 0);
      world.host(id).start();
    }
    await demand("format-not-switched", () => reference.state.format === storeFormat);
  }
  await demand("errand-not-finished", () => workloads.size === 0);
  await demand("lease-not-ended", () => reference.state.leases.length === 0);
  if (reference.state.format > 1 && isPunctual(world.plan)) {
    await timeLease(store, "granted", boundMs);
    if (reference.state.format > 3) await timeLease(store, "implicit", boundMs);
  }
}

/** Whether a healed world does everything in a short time that is known. */
function isPunctual(plan: WholePlan): boolean {
  const isFast = Math.max(plan.frameUsMax, plan.diskUsMax, plan.applyUsMax) <= 2000;
  return isFast && plan.narrowPerMille + plan.diskBytes === 0;
}

/** How late a lease may end in such a world, in milliseconds. */
const lateMsMax = 300;

/** A lease ends on time, although the leader changes shortly before. */
async function timeLease(
  { world, reference, stores }: Recovered,
  kind: "granted" | "implicit",
  boundMs: number,
): Promise<void> {
  const electionMs = electionMsOf(world.plan);
  const ttlMs = 2 * lateMsMax + 2 * electionMs;
  const all = [...stores.values()];
  const watched = (call: Promise<unknown> | undefined): void => {
    if (call !== undefined) outcomeOf(call).catch((error: unknown) => world.broken(error));
  };
  const earlier = reference.state.leases;
  let id = "";
  const isKnown = (): boolean => {
    id ||= reference.state.leases.find((lease) => !earlier.includes(lease))?.id ?? "";
    return all.every(({ member }) => member.machine.view?.leases.get(id) !== undefined);
  };
  watched(
    kind === "granted"
      ? all[0]?.grant("1".repeat(16), ttlMs)
      : all[0]?.write({ kind: "put", key: "timed", value: "", ttlMs }),
  );
  if (!(await passTime(world, ttlMs, isKnown))) return;
  const countOf = (event: "leader-changed" | "snapshot-restored" | "members-changed"): number =>
    world.coverage.counts.get(event) ?? 0;
  // After these, a member cannot know when the lease was renewed.
  const doubtCount = (): number => countOf("snapshot-restored") + countOf("members-changed");
  const [doubtsBefore, changesBefore] = [doubtCount(), countOf("leader-changed")];
  await passTime(world, ttlMs - 2 * electionMs);
  const next = world.group.newest.voters.find(
    (node) => stores.has(node) && !world.leaders.includes(node),
  );
  if (next !== undefined) {
    world.operators.begin({ kind: "transfer", node: next, to: next, timeoutMs: 0 });
  }
  await passTime(world, 2 * electionMs);
  const changeCount = countOf("leader-changed");
  const isLed = world.leaders.some((node) => stores.has(node));
  const hasEnded = (): boolean => reference.state.leases.every((lease) => lease.id !== id);
  if (await passTime(world, lateMsMax, hasEnded)) {
    const what = kind === "granted" ? "lease" : "lease-of-key";
    if (changeCount > changesBefore) world.coverage.count(`${what}-on-time-after-election`);
  } else if (isLed && changeCount === countOf("leader-changed") && doubtsBefore === doubtCount()) {
    const failure = new WholeLivenessFailure(
      "lease-not-ended",
      `lease ${id} is ${lateMsMax} ms late`,
    );
    missBound(() => failure);
    if (!(await passTime(world, boundMs, hasEnded))) throw failure;
  }
}

/** Lets the world go on for `ms`, or until something `isDone`. Returns whether it is. */
async function passTime(
  world: Recovered["world"],
  ms: number,
  isDone = (): boolean => false,
): Promise<boolean> {
  const endAt = world.timeline.now + ms * usPerMs;
  while (!isDone() && world.timeline.now < endAt) await world.advance();
  return isDone();
}
