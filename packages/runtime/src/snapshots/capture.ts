import { ignoreError, RaftError, type Snapshot } from "@quorate/core";
import type { SnapshotMetadata, SnapshotStore, StoredSnapshot } from "@quorate/wal";
import { encodeMembers, type MemberTable } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { Random } from "../api/ports.ts";
import { type SnapshotChunks, SnapshotContent, snapshotFailed, type Watch } from "./content.ts";
import { newSnapshotId } from "./source.ts";

/** What must be written: what the snapshot covers, and its content, if it has any. */
export interface Capture {
  readonly metadata: SnapshotMetadata;
  readonly chunks: SnapshotChunks;
}

/** What a snapshot covers, and the table of members at its last entry. */
export interface SnapshotPoint extends Snapshot {
  readonly table: MemberTable;
}

/**
 * Captures the present state for a snapshot that covers what `point` says. Throws `snapshot_failed`, also
 * if that is undefined.
 */
export function captureState(
  point: SnapshotPoint | undefined,
  components: ComponentsWith<never>,
): Capture {
  const { snapshots } = components.options.stateMachine;
  if (snapshots === undefined) throw failed("the state machine does not support snapshots");
  if (point === undefined) {
    throw failed(
      "this node is still joining, or restoring a snapshot: try again once it has caught up",
    );
  }
  const external = snapshots.kind === "durable";
  const { table, ...snapshot } = point;
  const members = encodeMembers(table);
  const metadata = { snapshot, members, id: newSnapshotId(components.options.random), external };
  if (external) return { metadata, chunks: [] };
  try {
    return { metadata, chunks: snapshots.save() };
  } catch (error) {
    throw snapshotFailed(error);
  }
}

/**
 * What replaces `stored` once a durable state machine has its content: the same snapshot without the content.
 */
export function withoutContent({ snapshot, members }: StoredSnapshot, random: Random): Capture {
  return { metadata: { snapshot, members, id: newSnapshotId(random), external: true }, chunks: [] };
}

/** The error for a state machine that has failed to save or restore its state. */
export function failed(detail: string): RaftError {
  return new RaftError("snapshot_failed", detail);
}

/**
 * Stores a snapshot with the content `chunks`, in slices of `sliceBytes`, of which only one is held at a
 * time, and with a `pause` between two slices. It is durable when this resolves. If anything rejects, all
 * that was written is removed.
 */
export async function writeSnapshot(
  store: SnapshotStore,
  { metadata, chunks }: Capture,
  sliceBytes: number,
  pause: () => Promise<void>,
  watch: Watch,
): Promise<StoredSnapshot> {
  const content = new SnapshotContent(chunks);
  const writer = await watch("the disk", store.create(metadata));
  try {
    const memory = new Uint8Array(sliceBytes);
    for (;;) {
      const slice = await watch("the next chunk of `save`", content.readInto(memory));
      if (slice.length > 0) await watch("the disk", writer.write(slice));
      if (slice.length < sliceBytes) break;
      await pause();
    }
    return await watch("the disk", writer.commit());
  } catch (error) {
    await writer.abort();
    // If the state machine fails again, the first failure is the one to report.
    await watch("the iterator of `save` to end", content.close()).catch(ignoreError);
    throw error;
  }
}
