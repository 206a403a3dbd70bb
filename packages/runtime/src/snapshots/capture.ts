import { RaftError, type Snapshot } from "@quorate/core";
import type { SnapshotMetadata } from "@quorate/wal";
import type { Random } from "../api/ports.ts";
import { type SnapshotChunks, snapshotFailed } from "./content.ts";
import { newSnapshotId } from "./source.ts";
import type { StateMachine } from "../api/state-machine.ts";

/** What must be written: what the snapshot covers, and its content, if it has any. */
export interface Capture {
  readonly metadata: SnapshotMetadata;
  readonly chunks: SnapshotChunks;
}

/** What capturing a state works with. */
export interface CaptureDeps {
  readonly random: Random;
  readonly stateMachine: Pick<StateMachine<never, unknown>, "snapshots">;
  /** The member table at the applied index, encoded. */
  members(): Uint8Array;
}

/**
 * Captures the present state for a snapshot that covers what `snapshot` says. Throws `snapshot_failed`, also
 * if that is undefined.
 */
export function captureState(snapshot: Snapshot | undefined, deps: CaptureDeps): Capture {
  const { snapshots } = deps.stateMachine;
  if (snapshots === undefined) throw failed("the state machine does not support snapshots");
  if (snapshot === undefined) {
    throw failed(
      "the last thing applied was a restore or a change of members: try again after the next command",
    );
  }
  const external = snapshots.kind === "durable";
  const members = deps.members();
  const metadata = { snapshot, members, id: newSnapshotId(deps.random), external };
  if (external) return { metadata, chunks: [] };
  try {
    return { metadata, chunks: snapshots.save() };
  } catch (error) {
    throw snapshotFailed(error);
  }
}

function failed(detail: string): RaftError {
  return new RaftError("snapshot_failed", detail);
}
