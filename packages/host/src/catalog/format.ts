// The bytes of the catalog's commands and snapshots: see FORMAT.md.
import { none, unreachable } from "@quorate/core";
import { hostIdMax } from "../api/ids.ts";
import type { Change } from "./changes.ts";
import { encodeFields, type Field, FieldReader } from "./fields.ts";
import {
  type CatalogState,
  copyCountMax,
  groupIdsOf,
  type GroupRecord,
  type GroupWish,
  nameBytesMax,
  type NameRecord,
  newCatalogState,
  shardCountMax,
} from "./state.ts";

const kinds = [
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
const drains = ["drained", "leaving"] as const;
const copyStates = ["new", "ready", "lost"] as const;
const moveStates = ["none", "going", "cancelled"] as const;

/** So that the id of a copy is a safe integer. */
const generationMax = 2 ** 38;
/** The same for the ids of groups. */
const groupIdMax = 2 ** 52;

/** One command. */
export function encodeChanges(changes: readonly Change[]): Uint8Array {
  return encodeFields(
    changes.flatMap((change) => [kinds.indexOf(change.kind), ...fieldsOf(change)]),
  );
}

function fieldsOf(change: Change): Field[] {
  switch (change.kind) {
    case "create":
      return fieldsOfWish(change);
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

function fieldsOfWish({ name, count, copies, hosts }: GroupWish): Field[] {
  return [name, count, copies, hosts];
}

/** The changes of a command. Throws `malformed` or `unsupported_version`. */
export function decodeChanges(bytes: Uint8Array): Change[] {
  const reader = new FieldReader(bytes);
  const changes: Change[] = [];
  while (reader.more) changes.push(readChange(reader));
  return changes;
}

function readChange(reader: FieldReader): Change {
  const kind = reader.oneOf(kinds);
  if (kind === "create") return { kind, ...readWish(reader) };
  if (kind === "drain") {
    return { kind, host: reader.host(), drain: drains[reader.number(0, drains.length) - 1] };
  }
  const group = reader.number(1);
  switch (kind) {
    case "remove":
      return { kind, group };
    case "place": {
      const [generation, hosts, leader] = [reader.number(), reader.hosts(), reader.host()];
      reader.check(hosts.includes(leader), "a leader has no copy");
      return { kind, group, generation, hosts, leader };
    }
    case "move": {
      const [generation, from] = [reader.number(), reader.number()];
      return { kind, group, generation, from, host: reader.number(none, hostIdMax) };
    }
    case "cancel":
    case "moved":
    case "undone":
      return { kind, group, generation: reader.number() };
    case "ready":
    case "lost":
      return { kind, group, node: reader.number(1) };
    case "lead":
    case "decline":
    case "accept":
      return { kind, group, host: reader.host() };
    default:
      return unreachable(kind);
  }
}

function readWish(reader: FieldReader): GroupWish {
  return {
    name: reader.text(nameBytesMax),
    count: reader.number(0, shardCountMax),
    copies: reader.number(1, copyCountMax),
    hosts: reader.hosts(),
  };
}

/** A snapshot. */
export function encodeCatalog(state: CatalogState): Uint8Array {
  const fields: Field[] = [state.nextId, state.drains.size];
  for (const [host, drain] of state.drains) fields.push(host, drains.indexOf(drain));
  for (const group of state.groups.values()) {
    const { id, named, generation, founders, hasBegun, copies, move, leader, declined } = group;
    if (id === named.first) fields.push(id, ...fieldsOfWish(named));
    fields.push(generation, founders, Number(hasBegun), leader, declined, copies.length);
    for (const copy of copies) fields.push(copy.node, copyStates.indexOf(copy.state));
    if (move === undefined) fields.push(0);
    else fields.push(move.isCancelled ? 2 : 1, move.from, move.to);
  }
  return encodeFields(fields);
}

/** The state in a snapshot. Throws `malformed` or `unsupported_version`. */
export function decodeCatalog(bytes: Uint8Array): CatalogState {
  const reader: FieldReader = new FieldReader(bytes);
  const state = newCatalogState();
  state.nextId = reader.number(1, groupIdMax);
  reader.list(() => state.drains.set(reader.host(), reader.oneOf(drains)));
  for (let free = 1; reader.more;) {
    const named = { first: reader.number(free, groupIdMax), ...readWish(reader) };
    reader.check(!state.names.has(named.name), "a name is used twice");
    state.names.set(named.name, named);
    for (const id of groupIdsOf(named)) {
      state.groups.set(id, readGroup(reader, id, named));
      free = id + 1;
    }
    reader.check(free <= state.nextId, "a group has an id that was not given out");
  }
  return state;
}

function readGroup(reader: FieldReader, id: number, named: NameRecord): GroupRecord {
  const generation = reader.number(0, generationMax);
  const founders = reader.list(() => reader.number(1));
  const hasBegun = reader.oneOf([false, true]);
  const leader = reader.number(none, hostIdMax);
  const declined = reader.hosts();
  const copies = reader.list(() => ({ node: reader.number(1), state: reader.oneOf(copyStates) }));
  const moveState = reader.oneOf(moveStates);
  const move =
    moveState === "none"
      ? undefined
      : { from: reader.number(), to: reader.number(), isCancelled: moveState === "cancelled" };
  return { id, named, generation, founders, hasBegun, copies, move, leader, declined };
}
