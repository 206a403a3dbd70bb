import { assert, newEntry } from "@quorate/core";
import {
  decodeNumbers,
  decodeQuestion,
  decodeStoreCommand,
  decodeStoreResult,
  encodeNumbers,
  encodeQuestion,
  encodeStoreCommand,
  overlapping,
  series,
  StoreMachine,
  summarizeSnapshot,
} from "@quorate/store";
import { join, type Target, target } from "./target.ts";

const id = "00000000000000aa";
const all = { key: "", end: "\u0100" };
const limits = { countMax: 2, bytesMax: 9999 };
const checkpoint = { ageMs: 1, wallMs: 2 ** 41, boot: 7, uptimeMs: 300 };
const clock = { kind: "clock", term: 1, epoch: 0, checkpoint } as const;
const start = encodeStoreCommand([
  { kind: "upgrade", limits, format: 4 },
  { kind: "grant", id, ttlMs: 1000 },
  { kind: "renewed", id },
  { kind: "unheld", id },
  { kind: "checkpoint", id, serial: 1, term: 1, checkpoint },
  { kind: "write", operation: { kind: "put", key: "a", value: "1", lease: id } },
  { kind: "write", operation: { kind: "put", key: "b", value: new Uint8Array(220) } },
  { kind: "write", operation: { kind: "delete", key: "b", previous: true } },
  { kind: "write", operation: { kind: "put", key: "t", value: "", ttlMs: 50 } },
  clock,
  { kind: "increment", key: "w", by: 1, max: 5, ttlMs: 100 },
  { kind: "administer", change: { kind: "add-user", user: "root", passwordHash: "#" } },
  { kind: "administer", change: { kind: "grant-role", user: "root", role: "root" } },
  { kind: "administer", change: { kind: "add-role", role: "r" } },
  {
    kind: "administer",
    change: { kind: "permit", role: "r", permission: { ...all, may: "read" } },
  },
  { kind: "administer", change: { kind: "note", name: "n", text: "t" } },
]);
const transaction = {
  kind: "transaction",
  comparisons: [
    { ...all, target: "value", is: "=", operand: "1" },
    { key: "a", target: "lease", is: "=", operand: id },
    { key: "c", end: "d", target: "version", is: "<", operand: 1 },
  ],
  success: [
    { kind: "put", key: "a", value: "", keepValue: true, previous: true },
    { kind: "range", ...all, revision: 3, sortBy: "value", count: "also" },
  ],
  failure: [
    { kind: "transaction", comparisons: [], success: [{ kind: "delete", ...all }], failure: [] },
  ],
} as const;
const commands = [
  start,
  encodeStoreCommand([{ kind: "write", operation: transaction }]),
  encodeStoreCommand([
    {
      kind: "write",
      operation: overlapping({
        kind: "transaction",
        comparisons: [],
        success: [
          { kind: "delete", ...all },
          { kind: "put", key: "a", value: "2" },
        ],
        failure: [],
      }),
    },
  ]),
  encodeStoreCommand([
    { kind: "increment", key: "a", by: -2 },
    { kind: "increment", key: "n", by: 1, max: 5, ttlMs: 100 },
    {
      kind: "write",
      operation: series({
        kind: "transaction",
        comparisons: [],
        success: ["1", "2"].map((value) => ({ kind: "put", key: "s", value })),
        failure: [],
      }),
    },
  ]),
  encodeStoreCommand([
    clock,
    { kind: "date", first: 1, last: 9, startMs: 1 },
    { kind: "increment", key: "w", by: -1, min: 0, ttlMs: 5, restarts: true },
    { kind: "drop-windows", untilMs: 9, countMax: 1 },
    { kind: "expire-keys", untilMs: 9, countMax: 2 },
    { kind: "promote", id: "7f00000000000005" },
  ]),
  encodeStoreCommand([
    { kind: "compact", revision: 4 },
    { kind: "limit-history", limits },
    { kind: "expire", id, serial: 1, term: 1 },
    { kind: "revoke", id },
  ]),
  encodeStoreCommand([
    { kind: "administer", change: { kind: "add-user", user: "u" } },
    { kind: "administer", change: { kind: "grant-role", user: "u", role: "r" } },
    { kind: "administer", change: { kind: "enable", secret: "s" } },
    { kind: "write", operation: transaction, caller: { user: "u", since: 9 } },
    { kind: "administer", change: { kind: "forbid", role: "r", range: all } },
    { kind: "administer", change: { kind: "raise", alarm: { kind: "no-space", member: "1" } } },
  ]),
];

/** The commands, results and snapshots of the store, and what its members ask one another. */
export async function newOrderedStoreTargets(): Promise<readonly Target[]> {
  const machine = new StoreMachine();
  apply(machine, [start]);
  const codes = ["malformed", "unsupported_version"];
  return [
    target(decodeStoreCommand, commands, { codes: [] }),
    target(applyAndRestore, commands, { codes: [], share: 0.1 }),
    target(decodeStoreResult, apply(new StoreMachine(), commands)),
    target(restoreStore, [await saved(machine)], { codes, share: 0.2 }),
    target((bytes) => summarizeSnapshot(chunksOf(bytes)), [await saved(machine)], {
      name: "summarizeSnapshot",
      codes,
      share: 0.2,
    }),
    target(decodeQuestion, [encodeQuestion({ kind: "renew", ids: [id] })], {
      encode: encodeQuestion,
    }),
    target(decodeNumbers, [encodeNumbers([0, 300, 9e12])], { encode: encodeNumbers }),
  ];
}

/** Whatever may get into the log stops no member, and leaves a state that a snapshot holds. */
async function applyAndRestore(command: Uint8Array): Promise<void> {
  const machine = new StoreMachine();
  if (machine.commandFlaw(command) !== undefined) return;
  apply(machine, [start, command]);
  machine.verify();
  const copy = await restoreStore(await saved(machine));
  assert(Buffer.compare(copy.digest(), machine.digest()) === 0, "a snapshot holds the whole state");
}

function apply(machine: StoreMachine, some: readonly Uint8Array[]): readonly Uint8Array[] {
  return machine.applyNow(
    some.map((data, at) => newEntry({ term: 1, index: at + 1 }, "command", data)),
  );
}

async function saved(machine: StoreMachine): Promise<Uint8Array> {
  return join(await Array.fromAsync(machine.snapshots.save()));
}

async function restoreStore(bytes: Uint8Array): Promise<StoreMachine> {
  const machine = new StoreMachine();
  await machine.snapshots.restore(chunksOf(bytes));
  return machine;
}

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
