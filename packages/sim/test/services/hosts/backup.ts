// What the backup of one group must hold, and what a group that is restored from it inherits.
import { joinChunks, type LogIndex, newEntry } from "@quorate/core";
import type { SavedState } from "@quorate/host";
import { openSnapshot } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { decodeGroupLabel, type GroupLabel } from "@quorate/wire";
import { Violation } from "../../../src/checking/checker.ts";
import { kvApp } from "../../../src/whole/apps/kv-app.ts";
import { sameValue } from "../../../src/whole/apps/same-value.ts";
import { type Committed, OneLog } from "../../../src/whole/checkers/one-log.ts";
import type { Group, GroupCall, Inheritance } from "./group.ts";

/** The file of one group, as a host has yielded it. */
export interface BackupFile extends Omit<SavedState, "content"> {
  readonly label: GroupLabel;
  readonly bytes: Uint8Array;
}

/** A file that has passed its checks. */
export interface Backup extends BackupFile, Inheritance {}

/** Reads a file to its end. Rejects as `chunks` do, and with a `Violation` if it is no backup of a group. */
export async function readBackupFile(chunks: AsyncIterable<Uint8Array>): Promise<BackupFile> {
  const disk = new MemoryDisk();
  await (await disk.create("file")).write(0, await allOf(chunks));
  try {
    const { reader } = await openSnapshot(disk, "file");
    const { snapshot, members, contentBytes, checksum } = reader.stored;
    const label = decodeGroupLabel(members);
    if (label === undefined) throw new Error("it names no group");
    const bytes = joinChunks(await allOf(reader.chunks()));
    return { index: snapshot.index, term: snapshot.term, contentBytes, checksum, label, bytes };
  } catch (error) {
    throw new Violation("contract", `a backup cannot be read: ${String(error)}`);
  }
}

/** The highest index that `group` has told any caller. */
export function acknowledgedIndexOf({ callers }: Group): LogIndex {
  return Math.max(
    0,
    ...callers.records.map(({ ending }) => ("index" in ending ? ending.index : 0)),
  );
}

/**
 * Checks that `file` has all that `group` had acknowledged when the save began, and that its state is the one
 * that the committed commands up to its index give to a new state machine.
 */
export async function checkBackup(
  file: BackupFile,
  group: Group,
  acknowledged: LogIndex,
): Promise<Backup> {
  const what = `the backup of group ${group.id} at ${file.index}`;
  if (file.index < acknowledged) {
    throw new Violation(
      "I12",
      `${what} lacks entry ${acknowledged}, which was acknowledged before`,
    );
  }
  const commands = group.log.commands.filter(({ index }) => index <= file.index);
  if (!sameValue(await stateAfter(commands), file.bytes)) {
    throw new Violation("I14", `${what} is not the state after its ${commands.length} commands`);
  }
  const calls = commands.map((command) => callOf(command, group));
  return { ...file, seed: group.plan.seed, commands, calls };
}

async function stateAfter(commands: readonly Committed[]): Promise<Uint8Array> {
  const machine = new OneLog(kvApp, () => {}).machine(0, () => {});
  for (const { index, term, command } of commands) {
    await machine.apply([newEntry({ term, index }, "command", command.slice())]);
  }
  const { snapshots } = machine;
  return joinChunks(snapshots?.kind === "memory" ? await allOf(snapshots.save()) : []);
}

/** A call that has asked for a command, as if its caller had been told the result. */
function callOf({ index, command, result }: Committed, group: Group): GroupCall {
  const record = group.callers.records.find(
    ({ call }) => call.kind === "write" && sameValue(call.command, command),
  );
  if (record !== undefined) return { ...record, ending: { kind: "applied", index, result } };
  throw new Violation("I12", `nobody has asked group ${group.id} for its command at ${index}`);
}

async function allOf(
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<Uint8Array[]> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk.slice());
  return all;
}
