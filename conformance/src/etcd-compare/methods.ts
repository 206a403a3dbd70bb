import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { loadSync, type MethodDefinition } from "@grpc/proto-loader";

/** A method, with a codec that shares no code with the server's. */
export type Method = MethodDefinition<object, object>;

const folder = fileURLToPath(new URL("../../../packages/etcd/proto/", import.meta.url));

const definitions = loadSync(
  readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) =>
    file.endsWith(".proto"),
  ),
  { includeDirs: [folder], keepCase: true, longs: String, bytes: String },
);

const methods = new Map<string, Method>(
  Object.entries(definitions).flatMap(([name, definition]) =>
    "format" in definition || name.startsWith("grpc.") ? [] : Object.entries(definition),
  ),
);

/** The method of etcd's API that has this name. */
export function methodNamed(name: string): Method {
  const method = methods.get(name);
  if (method === undefined) throw new Error(`etcd has no method ${name}`);
  return method;
}

/** The names of all methods of etcd's API. */
export const methodNames: readonly string[] = [...methods.keys()];

/** Where the JSON gateway has the methods that are compared, below `/v3/`. */
export const routes: Readonly<Record<string, string>> = {
  Range: "kv/range",
  Put: "kv/put",
  DeleteRange: "kv/deleterange",
  Txn: "kv/txn",
  Compact: "kv/compaction",
  Watch: "watch",
  LeaseGrant: "lease/grant",
  LeaseRevoke: "lease/revoke",
  LeaseKeepAlive: "lease/keepalive",
  LeaseTimeToLive: "lease/timetolive",
  LeaseLeases: "lease/leases",
  MemberList: "cluster/member/list",
  Alarm: "maintenance/alarm",
  Status: "maintenance/status",
  Defragment: "maintenance/defragment",
  Hash: "maintenance/hash",
  HashKV: "maintenance/hashkv",
  AuthEnable: "auth/enable",
  AuthDisable: "auth/disable",
  AuthStatus: "auth/status",
  Authenticate: "auth/authenticate",
  UserAdd: "auth/user/add",
  UserGet: "auth/user/get",
  UserList: "auth/user/list",
  UserDelete: "auth/user/delete",
  UserChangePassword: "auth/user/changepw",
  UserGrantRole: "auth/user/grant",
  UserRevokeRole: "auth/user/revoke",
  RoleAdd: "auth/role/add",
  RoleGet: "auth/role/get",
  RoleList: "auth/role/list",
  RoleDelete: "auth/role/delete",
  RoleGrantPermission: "auth/role/grant",
  RoleRevokePermission: "auth/role/revoke",
  Lock: "lock/lock",
  Unlock: "lock/unlock",
  Campaign: "election/campaign",
  Proclaim: "election/proclaim",
  Leader: "election/leader",
  Observe: "election/observe",
  Resign: "election/resign",
};
