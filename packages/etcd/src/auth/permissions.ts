import type { Permission } from "@quorate/store";
import { rangeFromWire, rangeToWire } from "../api/bytes.ts";
import { Permission_Type as Type, type Permission as WirePermission } from "../proto/auth_pb.ts";

const types = { read: Type.READ, write: Type.WRITE, both: Type.READWRITE } as const;
const rights = ["read", "write", "both"] as const;

/** A permission as the store has it; undefined if its type is unknown. */
export function permissionFromWire({
  permType,
  key,
  rangeEnd,
}: WirePermission): Permission | undefined {
  const may = rights.find((one) => types[one] === permType);
  return may && { ...rangeFromWire(key, rangeEnd), may };
}

/** A permission as a message has it. */
export function permissionToWire(permission: Permission): WirePermission {
  return {
    $typeName: "authpb.Permission",
    permType: types[permission.may],
    ...rangeToWire(permission),
  };
}
