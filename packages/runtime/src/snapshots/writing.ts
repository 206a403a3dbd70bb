import type { SnapshotMetadata, SnapshotStore, StoredSnapshot } from "@quorate/wal";
import { type SnapshotChunks, SnapshotContent } from "./content.ts";

/**
 * Stores a snapshot with the content `chunks`, in pieces of `pieceBytes`, of which only one is held at a
 * time, and with a `pause` between two pieces. It is durable when this resolves. If anything rejects, all
 * that was written is removed.
 */
export async function writeSnapshot(
  store: SnapshotStore,
  metadata: SnapshotMetadata,
  chunks: SnapshotChunks,
  pieceBytes: number,
  pause: () => Promise<void>,
): Promise<StoredSnapshot> {
  const content = new SnapshotContent(chunks);
  const writer = await store.create(metadata);
  try {
    const memory = new Uint8Array(pieceBytes);
    for (;;) {
      const piece = await content.readInto(memory);
      if (piece.length > 0) await writer.write(piece);
      if (piece.length < pieceBytes) break;
      await pause();
    }
    return await writer.commit();
  } catch (error) {
    await writer.abort();
    // If the state machine fails again, the first failure is the one to report.
    await content.close().catch(() => undefined);
    throw error;
  }
}
