import type { ReplicaBase } from "../base/resources.ts";
import type { DiskParts } from "../disk/parts.ts";
import type { SnapshotParts } from "../snapshots/parts.ts";
import type { StateParts } from "../state/parts.ts";
import { Admission, type AdmissionDeps, type Candidate } from "./admission.ts";
import { MemoryGuard } from "./memory-guard.ts";

/** The rooms whose queues and memory limit the commands. */
export interface MeasuredRooms {
  readonly state: StateParts;
  readonly snapshots: SnapshotParts;
  readonly disk: DiskParts;
}

/** Creates the parts that decide whether a command goes on, waits or is refused. */
export function newAdmissionParts<Command extends Candidate>(
  base: ReplicaBase,
  { state, snapshots, disk }: MeasuredRooms,
  hooks: Pick<AdmissionDeps<Command>, "cause" | "dispatch" | "refuse">,
): { readonly memory: MemoryGuard; readonly admission: Admission<Command> } {
  const { options, node, loop } = base;
  const memory = new MemoryGuard(options, base, snapshots);
  const admission = new Admission(options, {
    node,
    memory,
    diskQueue: disk.queue,
    applyBacklog: state.backlog,
    apply: state.pace.batchSize,
    isDiskFull: loop.isDiskFull,
    ...hooks,
  });
  return { memory, admission };
}
