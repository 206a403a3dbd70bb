import {
  create,
  type DescMessage,
  fromBinary,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { ignoreError } from "@quorate/core";
import type { AccessRules, ByteString, Permission, User } from "@quorate/store";
import { fromWire, toWire } from "../api/bytes.ts";
import { nameFromWire, nameToWire } from "../auth/names.ts";
import { permissionFromWire, permissionToWire } from "../auth/permissions.ts";
import { damaged, type FoundItem } from "../bolt/reader.ts";
import type { Item } from "../bolt/writer.ts";
import { RoleSchema, UserSchema } from "../proto/auth_pb.ts";

/** The items of the bucket `authUsers`. */
export function encodeUsers({ users }: AccessRules): Item[] {
  return byName(users).map(([name, { passwordHash, roles }]) => {
    const user = create(UserSchema, {
      name: toWire(name),
      password: toWire(passwordHash ?? ""),
      roles: roles.map(nameToWire),
      options: { noPassword: passwordHash === undefined },
    });
    return { key: name, value: [toBinary(UserSchema, user)] };
  });
}

/** The items of the bucket `authRoles`. */
export function encodeRoles({ roles }: AccessRules): Item[] {
  return byName(roles).map(([name, permissions]) => {
    const keyPermission = permissions.map(permissionToWire);
    const role = create(RoleSchema, { name: toWire(name), keyPermission });
    return { key: name, value: [toBinary(RoleSchema, role)] };
  });
}

/** The user in an item of `authUsers`, as of `revision` of the rules. Throws `corrupt`. */
export function decodeUser({ value }: FoundItem, revision: number): User {
  const { password, roles, options } = decodeMessage(UserSchema, value);
  return {
    passwordHash: options?.noPassword === true ? undefined : fromWire(password),
    roles: roles.map(nameFromWire).toSorted(),
    revision,
  };
}

/** The permissions in an item of `authRoles`. Throws `corrupt`. */
export function decodeRole({ value }: FoundItem): Permission[] {
  return decodeMessage(RoleSchema, value).keyPermission.map((wire) => {
    const permission = permissionFromWire(wire);
    if (permission !== undefined) return permission;
    throw damaged("a permission is neither for reading nor for writing");
  });
}

function decodeMessage<Schema extends DescMessage>(
  schema: Schema,
  bytes: Uint8Array,
): MessageShape<Schema> {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    ignoreError(error);
    throw damaged(`a record is no ${schema.name.toLowerCase()}`);
  }
}

function byName<Value>(map: ReadonlyMap<ByteString, Value>): [ByteString, Value][] {
  return [...map].toSorted(([one], [other]) => (one < other ? -1 : 1));
}
