import { emitPermission, emitRange } from "../admin/fields.ts";
import {
  type Admin,
  type AdminChange,
  type Alarm,
  alarmKinds,
  type Permission,
  rights,
  type User,
} from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { noteBytesMax } from "../model/limits.ts";
import { endFrom } from "./operation.ts";
import { type Reader, stringFrom } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** What can be changed. Commands have the places in this list. */
export const changeKinds: readonly AdminChange["kind"][] = [
  "enable",
  "disable",
  "add-user",
  "delete-user",
  "set-password",
  "grant-role",
  "revoke-role",
  "add-role",
  "delete-role",
  "permit",
  "forbid",
  "raise",
  "clear",
  "note",
  "fill-secret",
];

/** Writes a change that has been checked. */
export function writeAdminChange(writer: Writer, change: AdminChange): void {
  writer.number(changeKinds.indexOf(change.kind));
  switch (change.kind) {
    case "enable":
    case "fill-secret":
      writer.bytes(change.secret);
      break;
    case "disable":
      break;
    case "add-user":
      writer.bytes(change.user).flag(change.passwordHash !== undefined);
      if (change.passwordHash !== undefined) writer.bytes(change.passwordHash);
      break;
    case "delete-user":
      writer.bytes(change.user);
      break;
    case "set-password":
      writer.bytes(change.user).bytes(change.passwordHash);
      break;
    case "grant-role":
    case "revoke-role":
      writer.bytes(change.user).bytes(change.role);
      break;
    case "add-role":
    case "delete-role":
      writer.bytes(change.role);
      break;
    case "permit":
      emitPermission(change.permission, writer.bytes(change.role));
      break;
    case "forbid":
      emitRange(change.range, writer.bytes(change.role));
      break;
    case "raise":
    case "clear":
      writer.number(alarmKinds.indexOf(change.alarm.kind)).bytes(change.alarm.member);
      break;
    case "note":
      writer.bytes(change.name).bytes(change.text).flag(change.ifAbsent);
      break;
  }
}

/** The next change. */
export function adminChangeFrom(reader: Reader): AdminChange {
  const kind = reader.choice(changeKinds);
  switch (kind) {
    case "enable":
    case "fill-secret":
      return { kind, secret: stringFrom(reader) };
    case "disable":
      return { kind };
    case "add-user": {
      const user = stringFrom(reader);
      return reader.flag() ? { kind, user, passwordHash: stringFrom(reader) } : { kind, user };
    }
    case "delete-user":
      return { kind, user: stringFrom(reader) };
    case "set-password":
      return { kind, user: stringFrom(reader), passwordHash: stringFrom(reader) };
    case "grant-role":
    case "revoke-role":
      return { kind, user: stringFrom(reader), role: stringFrom(reader) };
    case "add-role":
    case "delete-role":
      return { kind, role: stringFrom(reader) };
    case "permit":
      return { kind, role: stringFrom(reader), permission: permissionFrom(reader) };
    case "forbid":
      return {
        kind,
        role: stringFrom(reader),
        range: { key: stringFrom(reader), end: endFrom(reader) },
      };
    case "raise":
    case "clear":
      return { kind, alarm: alarmFrom(reader) };
    case "note":
      return { kind, name: stringFrom(reader), text: textFrom(reader), ifAbsent: reader.flag() };
  }
}

/** The next `Admin`, as `emitAdmin` gives it to a writer. */
export function adminFrom(reader: Reader): Admin {
  const named = <Item>(next: (reader: Reader) => Item): Map<ByteString, Item> =>
    new Map(reader.list(() => [stringFrom(reader), next(reader)] as const));
  return {
    access: {
      isEnabled: reader.flag(),
      revision: reader.number(),
      secret: stringFrom(reader),
      users: named(userFrom),
      roles: named(() => reader.list(() => permissionFrom(reader))),
    },
    alarms: reader.list(() => alarmFrom(reader)),
    notes: named(textFrom),
  };
}

function userFrom(reader: Reader): User {
  return {
    passwordHash: reader.flag() ? stringFrom(reader) : undefined,
    roles: reader.list(() => stringFrom(reader)),
    revision: reader.number(),
  };
}

function permissionFrom(reader: Reader): Permission {
  return { key: stringFrom(reader), end: endFrom(reader), may: reader.choice(rights) };
}

function alarmFrom(reader: Reader): Alarm {
  return { kind: reader.choice(alarmKinds), member: stringFrom(reader) };
}

function textFrom(reader: Reader): ByteString {
  return stringFrom(reader, reader.number(noteBytesMax));
}
