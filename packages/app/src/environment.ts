import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { ClientCredentials, ConnectStoreOptions } from "@quorate/client";
import { followingFiles, UsableTls, userIn } from "@quorate/client/internal";
import { decodeText, messageOf, type NodeId, shortened } from "@quorate/core";
import {
  booleanOf,
  checkLocalOffPlatform,
  defaultDataDir,
  type DiscoverOptions,
  discoverOptionsIn,
  memberSecretsOf,
  noBackups,
  refuseExposure,
  secretIn,
  type VariableName,
} from "@quorate/node";
import { parseTokens, strongestOf } from "@quorate/server/internal";
import { storeFormat } from "@quorate/store";
import type { InstanceStoreOptions, OpenStoreOptions } from "./open-store.ts";
import {
  candidatesOf,
  clusterOf,
  hostIn,
  listed,
  misconfigured,
  type ProcessEnvironment,
  variable,
} from "./variables.ts";

/** How to be one member. */
export interface MemberConfig {
  readonly options: OpenStoreOptions & {
    readonly id: NodeId;
    readonly cluster: ReadonlyMap<NodeId, string>;
    readonly clusterId: string;
    readonly dataDir: string;
  };
  readonly isFounderAmongOthers: boolean;
  /** Where it serves clients. */
  readonly http: string | undefined;
}

/** How to be an instance of a group that forms itself. */
export interface InstanceConfig extends Pick<MemberConfig, "http"> {
  readonly options: InstanceStoreOptions;
  /** Whether nobody has said where the data directory is or that it lasts, and it is not a local group's only copy. */
  readonly isAnyDirectoryRight: boolean;
}

/** What a program can say about its instance, and variables cannot. */
export type FormingHooks = Partial<
  Pick<DiscoverOptions, "discover" | "mayFound" | "backup" | "backupIntervalMs">
>;

/** How a process gets to its store: as an instance, the first member whose directory is free, or a client. */
export type StorePlan = { readonly tokenFile: string | undefined } & (
  | { readonly instance: InstanceConfig }
  | { readonly candidates: readonly MemberConfig[] }
  | { readonly client: ConnectStoreOptions }
);

/** What the variables ask for. Throws `invalid_options`, also if there are none. */
export function planOf(here: ProcessEnvironment, hooks: FormingHooks = {}): StorePlan {
  const tokenFile = variable(here, "TOKEN_FILE");
  const cluster = clusterOf(here);
  const instance = instanceConfigOf(here, hooks);
  if (instance !== undefined) return { tokenFile, instance };
  if (cluster.size > 0) {
    if (variable(here, "BACKUP") !== undefined) throw noBackups("QUORATE_BACKUP");
    if (hooks.backup !== undefined) throw noBackups("the option backup");
    const ids = candidatesOf(here, cluster);
    const secret = memberSecretsIn((name) => variable(here, name));
    return { tokenFile, candidates: ids.map((id) => memberConfigOf(here, cluster, id, secret)) };
  }
  const endpoints = listed(here, "ENDPOINTS");
  if (endpoints.length === 0) {
    throw misconfigured(
      "no variable tells this process how to find its group. For development, or on one machine, set " +
        "QUORATE_DISCOVER=local. On several machines, set QUORATE_DISCOVER=NAME:7001, where NAME is a " +
        'DNS name for all instances, and set QUORATE_SECRET to the output of "npx --no-install quorate secret". You ' +
        "can instead list fixed members in QUORATE_CLUSTER, or the URLs of separate servers in " +
        "QUORATE_ENDPOINTS",
    );
  }
  const user = userOf(here);
  const files = [tokenFile, ...pemNames.map((name) => variable(here, name))];
  const read = (): ClientCredentials => ({ tls: clientTlsOf(here), token: tokenOf(here), user });
  return { tokenFile, client: { endpoints, ...followingFiles(files, read) } };
}

function tokenOf(here: ProcessEnvironment): string | undefined {
  const file = variable(here, "TOKEN_FILE");
  if (file === undefined) return variable(here, "TOKEN");
  return strongestOf(parseTokens(contentOf("TOKEN_FILE", file) ?? "", file))?.text;
}

/** The user as whom a client logs in. Throws `invalid_options`. */
export function userOf(here: ProcessEnvironment): ConnectStoreOptions["user"] {
  const name = variable(here, "USER");
  const user = name === undefined ? undefined : userIn(name, here.variables["QUORATE_PASSWORD"]);
  if (name !== undefined && user === undefined) {
    throw misconfigured("QUORATE_USER needs QUORATE_PASSWORD");
  }
  return user;
}

/** The text of the file that `QUORATE_name` names. Throws `invalid_options`. */
export function contentOf(name: string, path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : decodeText(readFileSync(path));
  } catch (error) {
    throw misconfigured(`cannot read QUORATE_${name}: ${messageOf(error)}`);
  }
}

const pemNames = ["CA", "CERT", "KEY"] as const;

function clientTlsOf(here: ProcessEnvironment): UsableTls {
  const [ca, cert, key] = pemNames.map((name) => contentOf(name, variable(here, name)));
  if (!cert !== !key) throw misconfigured("QUORATE_CERT and QUORATE_KEY must be set together");
  const [caFile, certFile, keyFile] = pemNames.map(
    (name) => `QUORATE_${name}, ${variable(here, name) ?? ""},`,
  );
  try {
    return new UsableTls({ ca, cert, key }, { ca: caFile, cert: certFile, key: keyFile });
  } catch (error) {
    throw misconfigured(messageOf(error));
  }
}

/** The value of `QUORATE_name`. */
type Variables = (name: VariableName) => string | undefined;

const peerTlsNames = "QUORATE_PEER_TLS_CA, QUORATE_PEER_TLS_CERT and QUORATE_PEER_TLS_KEY";

function peerTlsOf(own: Variables): OpenStoreOptions["tls"] {
  const [ca, cert, key] = pemNames.map((name) => own(`PEER_TLS_${name}`));
  if (ca && cert && key) return { ca: { file: ca }, cert: { file: cert }, key: { file: key } };
  if ((ca ?? cert ?? key) === undefined) return undefined;
  throw misconfigured(`${peerTlsNames} must be set together`);
}

function httpOf(own: Variables): string | undefined {
  const http = own("HTTP");
  if (own("TOKEN_FILE") === undefined) checkUnexposed(own, "HTTP", http);
  else if (http !== undefined) hostIn("HTTP", http);
  return http;
}

function isInsecure(own: Variables): boolean {
  return booleanOf(own("INSECURE")) === true;
}

/** Reads the secrets of a fixed member. That happens once for all candidates, since a file may be a pipe. */
function memberSecretsIn(own: Variables): readonly string[] | undefined {
  return memberSecretsOf({ secret: secretIn(own), tls: peerTlsOf(own), insecure: isInsecure(own) });
}

/** Who calls at the address in each variable, and what protects it. */
const ports = {
  HTTP: { callers: "clients", protection: "set QUORATE_TOKEN_FILE", overridesPeers: true },
  LISTEN: {
    callers: "peers",
    protection:
      'set QUORATE_SECRET on all members to one output of "npx --no-install quorate secret", or set ' +
      peerTlsNames,
  },
} as const;

/** Refuses to open the unprotected `address` to other machines, in the words of variables. */
function checkUnexposed(
  own: Variables,
  name: keyof typeof ports,
  address: string | undefined,
): void {
  if (address === undefined) return;
  const host = hostIn(name, address);
  if (!isInsecure(own)) refuseExposure({ host, ...ports[name], override: "QUORATE_INSECURE=1" });
}

/** The variables that an instance has no use for, and why. */
const notForInstances = [
  ["CLUSTER", "QUORATE_CLUSTER lists fixed members, which need no discovery"],
  ["ENDPOINTS", "QUORATE_ENDPOINTS makes this process a client of separate servers"],
  ["ID", "an instance gets its id from the group"],
  ["JOIN", "an instance joins by itself"],
] as const;

function instanceConfigOf(
  here: ProcessEnvironment,
  hooks: FormingHooks,
): InstanceConfig | undefined {
  const own: Variables = (name) => variable(here, name);
  const isOtherKind = (own("CLUSTER") ?? own("ENDPOINTS")) !== undefined;
  const forming = discoverOptionsIn(
    own,
    own("DISCOVER") ?? (isOtherKind ? undefined : hooks.discover),
  );
  if (forming === undefined) return undefined;
  for (const [name, reason] of notForInstances) {
    if (own(name) === undefined) continue;
    throw misconfigured(`set QUORATE_DISCOVER or QUORATE_${name}, not both: ${reason}`);
  }
  const dataDir = resolve(own("DATA_DIR") ?? defaultDataDir);
  // It would be another directory than the fixed member's, and so an empty one.
  if (own("DATA_DIR")?.includes("{id}") === true) {
    throw misconfigured(
      "QUORATE_DATA_DIR has {id}, but an instance gets its id from the group: name the directory",
    );
  }
  const clusterId = own("CLUSTER_ID");
  const options = {
    ...forming,
    mayFound: forming.mayFound !== false && hooks.mayFound,
    backup: forming.backup ?? hooks.backup,
    backupIntervalMs: forming.backupIntervalMs ?? hooks.backupIntervalMs,
    ...(clusterId !== undefined && { clusterId }),
    dataDir,
    tls: peerTlsOf(own),
    formatMax: formatMaxOf(here),
  };
  const [isLocal, isUnnamed] = [forming.discover === "local", own("DATA_DIR") === undefined];
  if (isLocal && isUnnamed) checkLocalOffPlatform(here.variables);
  const isAnyDirectoryRight = isUnnamed && !isLocal && forming.dataDirLasts !== true;
  return { http: httpOf(own), options, isAnyDirectoryRight };
}

function memberConfigOf(
  here: ProcessEnvironment,
  cluster: ReadonlyMap<NodeId, string>,
  id: NodeId,
  secret: readonly string[] | undefined,
): MemberConfig {
  const own: Variables = (name) => variable(here, name)?.replaceAll("{id}", `${id}`);
  const tls = peerTlsOf(own);
  const listen = own("LISTEN");
  if ((tls ?? secret) === undefined) checkUnexposed(own, "LISTEN", listen ?? cluster.get(id));
  const http = httpOf(own);
  const joining = listed(here, "JOIN").map(Number);
  if (!joining.every((one) => cluster.has(one))) {
    throw misconfigured("QUORATE_JOIN must list the ids in QUORATE_CLUSTER that were added later");
  }
  const dataDir = resolve(own("DATA_DIR") ?? defaultDataDir, `${id}`);
  const clusterId = own("CLUSTER_ID") ?? "default";
  const join = joining.includes(id);
  const isFounderAmongOthers = !join && cluster.size - joining.length > 1;
  return {
    http,
    isFounderAmongOthers,
    options: {
      id,
      cluster,
      clusterId,
      dataDir,
      listen,
      secret,
      tls,
      insecure: isInsecure(own),
      join,
      formatMax: formatMaxOf(here),
    },
  };
}

function formatMaxOf(here: ProcessEnvironment): number | undefined {
  const text = variable(here, "FORMAT_MAX");
  if (text === undefined) return undefined;
  const format = Number(text);
  if (Number.isInteger(format) && format >= 2 && format <= storeFormat) return format;
  throw misconfigured(
    `QUORATE_FORMAT_MAX must be a number from 2 to ${storeFormat}: got ${shortened(text)}`,
  );
}
