// Saves and restores groups of a `Cluster`, with files in memory.
import { joinChunks } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import { openSnapshot } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { decodeGroupLabel, type GroupLabel } from "@quorate/wire";
import type { Host, SavedState } from "../src/index.ts";
import { found } from "./cluster.ts";

/** The files of one name. */
export interface Saved {
  readonly label: GroupLabel;
  readonly states: readonly SavedState[];
}

/** Saves the group or the shards called `name`. */
export async function save(host: Host, name: string, options?: CallOptions): Promise<Saved> {
  const labels: GroupLabel[] = [];
  const states: SavedState[] = [];
  for (const backup of (await host.backups.find(name, options)).backups) {
    const disk = new MemoryDisk();
    await (await disk.create("file")).write(0, await Array.fromAsync(backup.file(options)));
    const { reader } = await openSnapshot(disk, "file");
    const { snapshot, members, contentBytes, checksum } = reader.stored;
    const bytes = joinChunks(await Array.fromAsync(reader.chunks()));
    labels.push(found(decodeGroupLabel(members)));
    states.push({ ...snapshot, contentBytes, checksum, content: () => inThirds(bytes) });
  }
  return { label: found(labels[0]), states };
}

/** Restores what `save` has returned. */
export function restore(host: Host, saved: Saved, options?: CallOptions): Promise<number[]> {
  return host.backups.restore(saved.label, saved.states, options);
}

async function* inThirds(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  const length = Math.ceil(bytes.length / 3);
  for (let at = 0; at < bytes.length; at += length) yield bytes.slice(at, at + length);
}
