// The bytes of the catalog's commands and snapshots: see FORMAT.md.
import { joinChunks, type NodeId, unreachable } from "@quorate/core";
import { type ByteReader, decodeUtf8 } from "@quorate/wire";
import { hostIdMax } from "../api/ids.ts";
import type { Change } from "./changes.ts";
import { encodeFields, type Field, malformed, openFields } from "./fields.ts";
import {
  type CatalogState,
  copyCountMax,
  groupIdsOf,
  type GroupRecord,
  type GroupSpec,
  nameBytesMax,
  type NameRecord,
  newCatalogState,
  type Restore,
  shardCountMax,
} from "./state.ts";

const plainKinds = [
  "create",
  "remove",
  "drain",
  "place",
  "move",
  "cancel",
  "moved",
  "undone",
  "ready",
  "lost",
  "lead",
  "decline",
  "accept",
] as const;
const kinds = [...plainKinds, "restore", "finish", "abandon"] as const;
const drains = ["drained", "leaving"] as const;
const copyStates = ["new", "ready", "lost"] as const;
const moveStates = ["none", "going", "cancelled"] as const;

/** This limit keeps the id of a copy a safe integer. */
const generationMax = 2 ** 38;
/** This limit keeps the ids of groups safe integers. */
const groupIdMax = 2 ** 52;

/** Encodes `changes` as one command. */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  return encodeFields(
    changes.flatMap((change) => [kinds.indexOf(change.kind), ...fieldsOf(change)]),
    changes.some(({ kind }) => kinds.indexOf(kind) >= plainKinds.length),
  );
}

function fieldsOf(change: Change): Field[] {
  switch (change.kind) {
    case "create":
      return fieldsOfSpec(change);
    case "restore":
      return [...fieldsOfSpec(change), change.host, change.token, change.declined];
    case "finish":
    case "abandon":
    case "remove":
      return [change.group];
    case "drain":
      return [change.host, change.drain === undefined ? 0 : 1 + drains.indexOf(change.drain)];
    case "place":
      return [change.group, change.generation, change.hosts, change.leader];
    case "move":
      return [change.group, change.generation, change.from, change.host];
    case "cancel":
    case "moved":
    case "undone":
      return [change.group, change.generation];
    case "ready":
    case "lost":
      return [change.group, change.node];
    case "lead":
    case "decline":
    case "accept":
      return [change.group, change.host];
    default:
      return unreachable(change);
  }
}

function fieldsOfSpec({ name, count, copies, hosts }: GroupSpec): Field[] {
  return [name, count, copies, hosts];
}

/** The changes of a command. Throws `malformed` or `unsupported_version`. */
export function decodeChanges(bytes: Uint8Array): Change[] {
  const { reader, hasRestores } = openFields(bytes);
  return reader.rest(() => readChange(reader.choice(hasRestores ? kinds : plainKinds), reader));
}

function readChange(kind: Change["kind"], reader: ByteReader): Change {
  if (kind === "create") return { kind, ...readSpec(reader) };
  if (kind === "restore") {
    return { kind, ...readSpec(reader), ...readRestore(reader), declined: readHosts(reader) };
  }
  if (kind === "drain") {
    return { kind, host: readHost(reader), drain: drains[reader.number(drains.length) - 1] };
  }
  const group = reader.numberFrom(1);
  switch (kind) {
    case "finish":
    case "abandon":
    case "remove":
      return { kind, group };
    case "place": {
      const [generation, hosts, leader] = [reader.number(), readHosts(reader), readHost(reader)];
      if (!hosts.includes(leader)) throw malformed("a leader has no copy");
      return { kind, group, generation, hosts, leader };
    }
    case "move": {
      const [generation, from] = [reader.number(), reader.number()];
      return { kind, group, generation, from, host: reader.number(hostIdMax) };
    }
    case "cancel":
    case "moved":
    case "undone":
      return { kind, group, generation: reader.number() };
    case "ready":
    case "lost":
      return { kind, group, node: reader.numberFrom(1) };
    case "lead":
    case "decline":
    case "accept":
      return { kind, group, host: readHost(reader) };
    default:
      return unreachable(kind);
  }
}

function readSpec(reader: ByteReader): GroupSpec {
  return {
    name: readName(reader),
    count: reader.number(shardCountMax),
    copies: reader.numberFrom(1, copyCountMax),
    hosts: readHosts(reader),
  };
}

function readRestore(reader: ByteReader): Restore {
  return { host: readHost(reader), token: reader.number() };
}

function readName(reader: ByteReader): string {
  return decodeUtf8(reader.bytes(reader.numberFrom(1, nameBytesMax)));
}

function readHost(reader: ByteReader): NodeId {
  return reader.numberFrom(1, hostIdMax);
}

function readHosts(reader: ByteReader): NodeId[] {
  const hosts = reader.list(() => readHost(reader));
  if (new Set(hosts).size < hosts.length) throw malformed("a host is named twice");
  return hosts;
}

/** Encodes a snapshot of the catalog. */
export function encodeCatalog(state: CatalogState): Uint8Array {
  const fields: Field[] = [state.nextId, state.drains.size];
  for (const [host, drain] of state.drains) fields.push(host, drains.indexOf(drain));
  const hasRestores = state.restores.size > 0;
  if (hasRestores) fields.push(state.restores.size);
  for (const [first, { host, token }] of state.restores) fields.push(first, host, token);
  const groups = Array.from(state.groups.values(), (group) =>
    encodedGroups.getOrInsertComputed(group, encodeGroup),
  );
  return joinChunks([encodeFields(fields, hasRestores), ...groups]);
}

/** Each new group causes a snapshot, in which the records of all other groups are what they were. */
const encodedGroups = new WeakMap<GroupRecord, Uint8Array>();

function encodeGroup(group: GroupRecord): Uint8Array {
  const { id, named, generation, founders, hasBegun, copies, move, leader, declined } = group;
  const fields: Field[] = id === named.first ? [id, ...fieldsOfSpec(named)] : [];
  fields.push(generation, founders, Number(hasBegun), leader, declined, copies.length);
  for (const copy of copies) fields.push(copy.node, copyStates.indexOf(copy.state));
  if (move === undefined) fields.push(0);
  else fields.push(move.isCancelled ? 2 : 1, move.from, move.to);
  // Only the first fields of a snapshot follow a version.
  return encodeFields(fields).slice(1);
}

/** The state in a snapshot. Throws `malformed` or `unsupported_version`. */
export function decodeCatalog(bytes: Uint8Array): CatalogState {
  const { reader, hasRestores } = openFields(bytes);
  const state = newCatalogState();
  state.nextId = reader.numberFrom(1, groupIdMax);
  reader.list(() => state.drains.set(readHost(reader), reader.choice(drains)));
  if (hasRestores) reader.list(() => state.restores.set(reader.numberFrom(1), readRestore(reader)));
  for (let free = 1; reader.left > 0;) {
    const named = { first: reader.numberFrom(free, groupIdMax), ...readSpec(reader) };
    if (state.names.has(named.name)) throw malformed("a name is used twice");
    state.names.set(named.name, named);
    for (const id of groupIdsOf(named)) {
      state.groups.set(id, readGroup(reader, id, named));
      free = id + 1;
    }
    if (free > state.nextId) throw malformed("a group has an id that was not given out");
  }
  for (const first of state.restores.keys()) {
    if (state.groups.get(first)?.named.first !== first) throw malformed("a restore has no name");
  }
  return state;
}

function readGroup(reader: ByteReader, id: number, named: NameRecord): GroupRecord {
  const generation = reader.number(generationMax);
  const founders = reader.list(() => reader.numberFrom(1));
  const hasBegun = reader.flag();
  const leader = reader.number(hostIdMax);
  const declined = readHosts(reader);
  const copies = reader.list(() => ({
    node: reader.numberFrom(1),
    state: reader.choice(copyStates),
  }));
  const moveState = reader.choice(moveStates);
  const move =
    moveState === "none"
      ? undefined
      : { from: reader.number(), to: reader.number(), isCancelled: moveState === "cancelled" };
  return { id, named, generation, founders, hasBegun, copies, move, leader, declined };
}
