import type { NodeId } from "@quorate/core";
import type { WorldEvent } from "../decisions/decision.ts";
import type { Computer } from "../computers/computer.ts";
import type { FrameNetwork } from "../ports/frame-network.ts";
import { type Timeline, usPerMs } from "../ports/timeline.ts";

/** The events that depend on what the computers run. */
const otherKinds = [
  "call",
  "errand",
  "change",
  "transfer",
  "snapshot",
  "stray",
  "rot",
  "wipe",
  "begin-alone",
] as const;

/** What happens to links and computers, whatever these run. */
export type Fault = Exclude<WorldEvent, { readonly kind: (typeof otherKinds)[number] }>;

/** Whether `what` is such a fault. */
export function isFault(what: WorldEvent): what is Fault {
  return otherKinds.every((kind) => kind !== what.kind);
}

/** What a fault can affect. */
export interface FaultWorld {
  readonly isHealed: boolean;
  readonly timeline: Timeline;
  readonly network: FrameNetwork;
  host(node: NodeId): Computer;
  /** Undoes something later, unless the world was healed meanwhile. */
  later(forMs: number, undo: () => void): void;
}

/** Makes a fault happen now. Temporary effects are undone later. */
export function performFault(world: FaultWorld, what: Fault): void {
  switch (what.kind) {
    case "cut":
      world.network.cut(what.links);
      world.later(what.forMs, () => world.network.uncut(what.links));
      return;
    case "clog":
      for (const each of what.links) world.network.clog(each);
      world.later(what.forMs, () => {
        for (const each of what.links) world.network.unclog(each);
      });
      return;
    case "reset":
      for (const each of what.links) world.network.reset(each);
      return;
    default:
      performOn(world, world.host(what.node), what);
  }
}

function performOn(
  world: FaultWorld,
  host: Computer,
  what: Exclude<Fault, { readonly links: unknown }>,
): void {
  const now = world.timeline.now;
  switch (what.kind) {
    case "crash":
      takeDown(world, host, what.downMs, () => host.crash(what.how, what.survivePerMille));
      break;
    case "close":
      host.close(() => {
        if (world.isHealed) host.start();
        else world.later(what.downMs, () => host.start());
      });
      break;
    case "pause": {
      const until = Math.max(host.pausedUntil, now + what.forMs * usPerMs);
      host.pausedUntil = until;
      host.pause();
      world.later(what.forMs, () => {
        if (host.pausedUntil === until) host.resume();
      });
      break;
    }
    case "suspend":
      suspend(world, host, what.forMs);
      break;
    case "set-wall":
      host.setWall((what.ahead === 1 ? 3_600_000 : -3_600_000) * usPerMs);
      break;
    case "join":
      host.start();
      break;
    case "clock-rate":
      host.setClockRate(what.perMille);
      world.later(what.forMs, () => host.setClockRate());
      break;
    case "clock-jump":
      host.jumpClock(what.byMs * usPerMs);
      break;
    case "slow-disk":
      host.diskFactor = what.factor;
      world.later(what.forMs, () => (host.diskFactor = 1));
      break;
    case "stuck-disk":
      host.diskStuckUntil = Math.max(host.diskStuckUntil, now + what.forMs * usPerMs);
      break;
    case "full-disk":
      fill(world, host, what);
      break;
    case "trap":
      arm(host, what, now);
      break;
  }
}

function arm(host: Computer, what: Extract<Fault, { readonly kind: "trap" }>, now: number): void {
  const { call, skip, trap, downMs, forMs, perMille = 1000, descriptors } = what;
  if (forMs === undefined) host.traps.push({ call, skip, trap, downMs });
  else {
    host.diskErrors = {
      until: now + forMs * usPerMs,
      perMille,
      isOfDescriptors: descriptors === 1,
    };
  }
}

/** Ends a running process by calling `end`, and starts another one later. */
export function takeDown(world: FaultWorld, host: Computer, downMs: number, end: () => void): void {
  if (!host.isUp) return;
  end();
  world.later(downMs, () => host.start());
}

/** Suspends the whole machine of a host, including its monotonic clock. */
function suspend(world: FaultWorld, host: Computer, forMs: number): void {
  const until = Math.max(host.pausedUntil, world.timeline.now + forMs * usPerMs);
  host.pausedUntil = until;
  host.suspend();
  world.later(forMs, () => {
    if (host.pausedUntil === until) host.resume();
  });
}

/** Leaves little free space on the disk of a host for a while. */
function fill(
  world: FaultWorld,
  host: Computer,
  { forMs, roomBytes, stepBytes }: Extract<WorldEvent, { readonly kind: "full-disk" }>,
): void {
  const until = world.timeline.now + forMs * usPerMs;
  host.setFull(true, roomBytes);
  host.diskFullUntil = until;
  let leftCount = stepBytes === 0 ? 0 : stepCount;
  const giveBack = (): void => {
    if (host.diskFullUntil !== until) return;
    if (leftCount === 0) {
      host.setFull(false);
      return;
    }
    leftCount -= 1;
    host.grow(stepBytes);
    world.later(Math.ceil(forMs / stepCount), giveBack);
  };
  world.later(forMs, giveBack);
}

/** In how many steps the free space on a disk comes back, before all of it does. */
const stepCount = 8;
