// This file creates the part that withholds the ticks of an idle group, and connects it to all
// parts that count ticks.
import type { ReplicaStatus } from "../api/status.ts";
import type { MemoryGuard } from "../admission/memory-guard.ts";
import type { DiskGuard } from "../disk/guard.ts";
import type { LogReader } from "../disk/log-reader.ts";
import type { LeaderMonitor } from "../leadership/leader-monitor.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { Members } from "../members/members.ts";
import type { Observer } from "../observe/observer.ts";
import { IdleGroup } from "../time/idle-group.ts";
import type { CommandGate } from "../versions/gate.ts";
import type { Admission } from "../admission/admission.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly leadership: Leadership;
  readonly leaderMonitor: LeaderMonitor;
  readonly admission: Pick<Admission<never>, "waitingMs">;
  readonly members: Members;
  readonly observer: Observer;
  readonly diskGuard: DiskGuard;
  readonly logReader: LogReader;
  readonly memory: MemoryGuard;
  readonly gate: CommandGate | undefined;
  readonly pending: ReplicaStatus["pending"];
}

/**
 * Creates the `IdleGroup` of a replica that runs on a host, and returns undefined for any other
 * replica. Every part that can need ticks or pumps must be checked in `isBusy` below.
 */
export function newIdleGroup<Query, Answer>({
  options,
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): IdleGroup | undefined {
  const { liveness } = options;
  if (liveness === undefined) return undefined;
  return new IdleGroup(options, liveness, {
    node: opened.node,
    isBusy: () => {
      const { proposals, reads, calls } = parts.pending;
      return (
        proposals + reads + calls > 0 ||
        parts.diskGuard.isFull ||
        parts.logReader.needsTicks ||
        parts.memory.isShort ||
        parts.admission.waitingMs > 0 ||
        parts.members.isBusy ||
        parts.gate?.isBusy === true ||
        parts.leadership.needsTicks
      );
    },
    wake: () => loop.wake(),
    hasContact: () => parts.observer.contacts.connected.length > 0,
    onHeard: (peer) => {
      parts.observer.onFrame(peer);
      parts.leaderMonitor.onHeard(peer);
    },
  });
}
