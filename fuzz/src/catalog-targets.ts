import {
  applyChange,
  type CatalogState,
  type Change,
  decodeBackupRequest,
  decodeCatalog,
  decodeChanges,
  decodeCopyQuestion,
  decodeNumber,
  encodeBackupRequest,
  encodeCatalog,
  encodeChanges,
  encodeNumber,
  newCatalogState,
} from "@quorate/host";
import { type Target, target } from "./target.ts";

const begin: Change[] = [
  { kind: "create", name: "grüß", count: 2, copies: 3, hosts: [] },
  { kind: "create", name: "b", count: 0, copies: 1, hosts: [9999] },
  { kind: "place", group: 1, generation: 0, hosts: [1, 2, 3], leader: 2 },
  { kind: "ready", group: 1, node: 1 },
  { kind: "ready", group: 1, node: 2 },
  { kind: "drain", host: 2, drain: "leaving" },
  { kind: "move", group: 1, generation: 1, from: 2, host: 4 },
  { kind: "decline", group: 2, host: 1 },
];
const rest: Change[] = [
  { kind: "ready", group: 1, node: 10_004 },
  { kind: "cancel", group: 1, generation: 2 },
  { kind: "undone", group: 1, generation: 2 },
  { kind: "moved", group: 1, generation: 2 },
  { kind: "lost", group: 1, node: 1 },
  { kind: "lead", group: 1, host: 3 },
  { kind: "accept", group: 2, host: 1 },
  { kind: "remove", group: 3 },
];

const restoring: Change[] = [
  { kind: "restore", name: "c", count: 0, copies: 1, hosts: [], host: 1, token: 7, declined: [2] },
  { kind: "finish", group: 4 },
  { kind: "abandon", group: 1 },
];

function after(changes: readonly Change[]): CatalogState {
  const state = newCatalogState();
  for (const change of changes) applyChange(state, change);
  return state;
}

/** Whatever a command says, it leaves a state from which a host can start. */
function decodeAndApply(bytes: Uint8Array): Change[] {
  const changes = decodeChanges(bytes);
  // Thousands of shards would only take time.
  if (changes.some((change) => "count" in change && change.count > 16)) return changes;
  const snapshot = encodeCatalog(after([...begin, ...changes]));
  try {
    decodeCatalog(snapshot);
  } catch (cause) {
    throw new Error("its snapshot cannot be read", { cause });
  }
  return changes;
}

const codes = ["malformed", "unsupported_version"];

const question = { group: "carts/7", run: "a1", fromMs: 12, eventCount: 3 };

/** The commands and snapshots of the hosts' catalog, and questions about its groups. */
export const catalogTargets: readonly Target[] = [
  target(decodeAndApply, [begin, rest, restoring].map(encodeChanges), {
    name: "decodeChanges",
    codes,
    share: 0.5,
    encode: encodeChanges,
  }),
  target(
    decodeCatalog,
    [after(begin), after([...begin, ...rest, ...restoring])].map(encodeCatalog),
    {
      codes,
      encode: encodeCatalog,
    },
  ),
  target(decodeBackupRequest, [encodeBackupRequest({ method: "check", name: "grüß", count: 2 })], {
    codes,
    encode: encodeBackupRequest,
  }),
  target(decodeNumber, [0, 1, 2 ** 40].map(encodeNumber), { codes, encode: encodeNumber }),
  target(decodeCopyQuestion, [Buffer.from(JSON.stringify(question))], { codes: ["malformed"] }),
];
