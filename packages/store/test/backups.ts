import { confStateOf, type LogIndex, type NodeId } from "@quorate/core";
import { newIncarnation } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { openWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { encodeMembersDelta } from "@quorate/wire";
import { Members } from "./members.ts";

type Options = Parameters<Members["start"]>[1];

/** The state of a group, as a snapshot has it. */
export interface Backup {
  readonly index: LogIndex;
  readonly term: number;
  readonly chunks: readonly Uint8Array[];
}

/** Has all writes that were acknowledged. */
export async function backUp(members: Members): Promise<Backup> {
  await members.run(50);
  const { store, replica } = members.leader;
  const { appliedIndex: index, term } = replica.status();
  const { snapshots } = store.stateMachine;
  const chunks: Uint8Array[] = [];
  const save = async (): Promise<void> => {
    for await (const chunk of snapshots?.kind === "memory" ? snapshots.save() : []) {
      chunks.push(chunk);
    }
  };
  await members.done(save());
  return { index, term, chunks };
}

/** Stops `old`, and starts `ids` of a new group from `backup`, on the same clock. It has no leader yet. */
export async function restore(
  old: Members,
  backup: Backup,
  options: Options = {},
  ids: readonly NodeId[] = [1, 2, 3],
): Promise<Members> {
  await old.done(Promise.all(old.all.map(({ store }) => store.close())));
  const members = new Members(old.clock);
  for (const id of ids) await members.start(id, options, await restoredDisk(id, backup));
  return members;
}

/** What `restoreSnapshot` makes. */
export async function restoredDisk(id: NodeId, backup: Backup): Promise<MemoryDisk> {
  const { index, term, chunks } = backup;
  const disk = new MemoryDisk();
  const { wal, snapshots } = await openWal(disk, {
    identity: { clusterId: "test", nodeId: id },
    incarnation: newIncarnation(new SeededRandom(id), [1, 2, 3]),
    segmentBytes: 16 * 1024,
  });
  const writer = await snapshots.create({
    snapshot: { index, term, confState: confStateOf([1, 2, 3]) },
    members: encodeMembersDelta({ set: [], removed: [], restoredIndex: index }),
    id: new Uint8Array(16).fill(1),
    external: false,
  });
  for (const chunk of chunks) await writer.write(chunk);
  await writer.commit();
  await snapshots.close();
  await wal.close();
  return disk;
}
