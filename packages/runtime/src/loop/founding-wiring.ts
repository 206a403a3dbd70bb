import { assert } from "@quorate/core";
import { isDiskFull } from "@quorate/core/internal";
import type { SnapshotStore } from "@quorate/wal";
import { encodeMembers } from "@quorate/wire";
import { failureOf } from "../api/failure.ts";
import { Founding } from "../members/founding.ts";
import type { Members } from "../members/members.ts";
import type { Outbox } from "../network/outbox.ts";
import type { LoopDoor } from "./door.ts";
import type { Opened } from "./opened.ts";

/** The parts of a replica that founding needs. */
interface Neighbours {
  readonly members: Members;
  readonly outbox: Outbox;
}

/** Creates the part that makes this node remember with whom it founds the group. */
export function newFounding({ node, store }: Opened, door: LoopDoor, parts: Neighbours): Founding {
  const start = store.newest;
  /** Whether neither the log nor a later snapshot says more about the members than the first snapshot. */
  const isAtStart = (): boolean =>
    node.confIndex === start?.snapshot.index && store.newest?.snapshot.index === node.confIndex;
  return new Founding(parts.members.isFirst, {
    write: async () => {
      if (!isAtStart()) return;
      const founders = parts.members.founders();
      await replaceStart(store, encodeMembers(founders));
      door.resume(() => {
        if (isAtStart()) parts.members.onFounded(founders);
      });
    },
    send: (messages) => {
      parts.outbox.add(messages);
      door.wake();
    },
    onFailed: (error) => {
      if (!isDiskFull(error)) door.fail(failureOf("storage_failed", error));
    },
    resume: (work) => door.resume(work),
  });
}

/**
 * Replaces the snapshot that the log starts from, which names the founders, but not their logs. It has a
 * state if the group begins with a backup. Without room for a copy of that, the group must begin all the
 * same: this node then remembers the others only while it runs, until its log names them.
 */
async function replaceStart(store: SnapshotStore, members: Uint8Array): Promise<void> {
  const start = store.newest;
  assert(start !== undefined, "a log that was opened has a snapshot to start from");
  const reader = start.contentBytes > 0 ? await store.read(start) : undefined;
  try {
    const writer = await store.create({ ...start, members });
    for await (const chunk of reader?.chunks() ?? []) await writer.write(chunk);
    await writer.commit();
  } catch (error) {
    if (reader === undefined || !isDiskFull(error)) throw error;
  } finally {
    await reader?.close();
  }
  await store.prune();
}
