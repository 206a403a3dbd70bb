import { type Admin, alarmKinds, type Permission, rights } from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { endOfKeys, type KeyRange } from "../model/keys.ts";

/** Takes the fields of an `Admin`: to write them, to hash them, or to count their bytes. */
export interface FieldSink {
  number(value: number): unknown;
  bytes(value: ByteString): unknown;
}

/** Gives all of `admin` to `sink`, in the order of FORMAT.md. */
export function emitAdmin({ access, alarms, notes }: Admin, sink: FieldSink): void {
  sink.number(access.isEnabled ? 1 : 0);
  sink.number(access.revision);
  sink.bytes(access.secret);
  sink.number(access.users.size);
  for (const [name, { passwordHash, roles, revision }] of access.users) {
    sink.bytes(name);
    sink.number(passwordHash === undefined ? 0 : 1);
    if (passwordHash !== undefined) sink.bytes(passwordHash);
    sink.number(roles.length);
    for (const role of roles) sink.bytes(role);
    sink.number(revision);
  }
  sink.number(access.roles.size);
  for (const [name, permissions] of access.roles) {
    sink.bytes(name);
    sink.number(permissions.length);
    for (const permission of permissions) emitPermission(permission, sink);
  }
  sink.number(alarms.length);
  for (const { kind, member } of alarms) {
    sink.number(alarmKinds.indexOf(kind));
    sink.bytes(member);
  }
  sink.number(notes.size);
  for (const note of notes) for (const text of note) sink.bytes(text);
}

/** Gives a permission to `sink`. */
export function emitPermission(permission: Permission, sink: FieldSink): void {
  emitRange(permission, sink);
  sink.number(rights.indexOf(permission.may));
}

/** Gives a range to `sink`. */
export function emitRange({ key, end }: KeyRange, sink: FieldSink): void {
  sink.bytes(key);
  if (end === undefined) sink.number(0);
  else if (end === endOfKeys) sink.number(1);
  else {
    sink.number(2);
    sink.bytes(end);
  }
}

/** What `admin` counts towards its limit: no less than it takes in a snapshot. */
export function adminBytes(admin: Admin): number {
  let total = 0;
  emitAdmin(admin, { number: () => (total += 8), bytes: ({ length }) => (total += 3 + length) });
  return total;
}

/** Whether `admin` is like that of a new store. Snapshots and digests then leave it out. */
export function isBlankAdmin({ access, alarms, notes }: Admin): boolean {
  const count = access.users.size + access.roles.size + alarms.length + notes.size;
  return count === 0 && access.revision === 1 && !access.isEnabled && access.secret === "";
}
