import { assert, at, type Entry, viewOf } from "@quorate/core";
import { exactlyOnce, type MemorySnapshots, type StateMachine } from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import type { Draw } from "../../engine/draw.ts";
import { checkHistory } from "../../history/check-history.ts";
import type { Operation } from "../../history/history.ts";
import { illegal, type Model } from "../../history/model.ts";
import type { App } from "./app.ts";
import type { AppCall, CallRecord } from "./call.ts";
import { SessionModel } from "./kv-model.ts";
import {
  type CombinedOutcome,
  commandOf,
  drawProposalKind,
  eventIn,
  prepared,
  together,
  placeholderCall,
} from "./kv-sessions.ts";
import { valueText } from "./same-value.ts";

/** The number of keys: only a few, so that calls interfere with each other. */
export const keyCount = 4;

/** The size of a command without padding. */
export const commandBytesMin = 10;

/** A query for one key. */
export interface KvQuery {
  readonly key: number;
}

/** Values are numbers, where 0 means none. Commands and results consist of these, in big-endian order. */
class KvMachine implements StateMachine<KvQuery, number> {
  readonly keepsCommands = false;
  readonly values = new Map<number, number>();
  /** An alteration that no command makes and no query sees. */
  stray = 0;
  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => chunksOf(encodeState(this.values, this.stray)),
    restore: async (chunks) => {
      const bytes: number[] = [];
      for await (const chunk of chunks) bytes.push(...chunk);
      this.values.clear();
      const { values, stray } = decodeState(Uint8Array.from(bytes));
      for (const [key, value] of values) this.values.set(key, value);
      this.stray = stray;
    },
  };

  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    return entries.map(({ data }) => {
      const { kind, key, expected, value } = decodeCommand(data);
      const before = this.values.get(key) ?? 0;
      if (kind === "put" || before === expected) this.values.set(key, value);
      return encodeNumber(before);
    });
  }

  query({ key }: KvQuery): number {
    return this.values.get(key) ?? 0;
  }

  digest(): Uint8Array {
    return encodeNumber(crc32c(encodeState(this.values, this.stray)));
  }
}

/**
 * A few registers, one per key. A put writes a value and returns the previous one; a swap writes only if the
 * register holds the expected value, and returns what it held. No two writes of a run write the same value.
 * Many commands are proposed in sessions, and are repeated if their outcome is unknown.
 */
export const kvApp: App<KvQuery, number> = {
  stateMachine: () => {
    const machine = new KvMachine();
    const whole = exactlyOnce(machine);
    machines.set(whole, machine);
    return whole;
  },
  workload: (draw, number) => drawCall(draw, number),
  savesSameBytes: true,
  prepared,
  happening: eventIn,
  model: () => new SessionModel(new KvMachine()),
  fingerprint: (machine) => {
    return Array.from({ length: keyCount }, (_, key) => valueText(machine.query({ key }))).join(
      ",",
    );
  },
  stray: {
    leave: (whole) => {
      machineIn(whole).stray = 1;
    },
    isIn: (whole) => machineIn(whole).stray !== 0,
  },
};

/** The machine inside each state machine of `kvApp`, which adds sessions to it. */
const machines = new WeakMap<StateMachine<KvQuery, number>, KvMachine>();

function machineIn(whole: StateMachine<KvQuery, number>): KvMachine {
  const machine = machines.get(whole);
  assert(machine !== undefined, "the state machine is one of this service");
  return machine;
}

/** The size of a saved state: larger than necessary, so that a transfer takes some time. */
const stateBytes = 300;

/** How many values a saved state contains, with repetitions; the alteration comes last. */
const valueCount = stateBytes / 4 - 1;

/** All values, repeated many times, followed by the alteration. */
function encodeState(values: ReadonlyMap<number, number>, stray: number): Uint8Array {
  const bytes = new Uint8Array(stateBytes);
  const view = new DataView(bytes.buffer);
  for (let place = 0; place < valueCount; place++) {
    view.setUint32(place * 4, values.get(place % keyCount) ?? 0);
  }
  view.setUint32(valueCount * 4, stray);
  return bytes;
}

function decodeState(bytes: Uint8Array): {
  readonly values: ReadonlyMap<number, number>;
  readonly stray: number;
} {
  assert(bytes.length === stateBytes, "a state that is restored is whole");
  const view = new DataView(bytes.buffer);
  const values = new Map<number, number>();
  for (let place = 0; place < valueCount; place++) {
    const [key, value] = [place % keyCount, view.getUint32(place * 4)];
    assert(
      place < keyCount || values.get(key) === value,
      "a state that is restored is what it was",
    );
    values.set(key, value);
  }
  return { values, stray: view.getUint32(valueCount * 4) };
}

function chunksOf(bytes: Uint8Array): readonly Uint8Array[] {
  const chunkBytes = 70;
  return Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, place) =>
    bytes.subarray(place * chunkBytes, (place + 1) * chunkBytes),
  );
}

/** The content of a command. */
export interface KvCommand {
  readonly kind: "put" | "swap";
  readonly key: number;
  /** The value that a swap expects. */
  readonly expected: number;
  readonly value: number;
}

const consistencies = ["linearizable", "linearizable", "lease", "lease", "local"] as const;

function drawCall(draw: Draw, number: number): AppCall<KvQuery> {
  const key = draw.below(keyCount);
  if (draw.chance(450)) {
    const consistency = draw.pick(consistencies);
    const seesOwn = draw.chance(200);
    const read = { kind: "read", query: { key }, consistency, seesOwn } as const;
    if (consistency !== "local" || draw.chance(300)) return { ...read, label: `get ${key}` };
    const stalenessMsMax = draw.pick([0, 20, 200, 2000]);
    return { ...read, stalenessMsMax, label: `get ${key} of the last ${stalenessMsMax} ms` };
  }
  const isSwap = draw.chance(300);
  const expected = isSwap ? draw.below(number + 1) : 0;
  const command: KvCommand = { kind: isSwap ? "swap" : "put", key, expected, value: number };
  const padding = draw.pick([0, 0, 0, 20, 200]);
  const label = `${command.kind} ${key}${isSwap ? ` if ${expected}` : ""} = ${number}`;
  const bytes = encodeCommand(command, padding);
  const proposalKind = drawProposalKind(draw);
  return proposalKind === undefined
    ? { kind: "write", command: bytes, label }
    : placeholderCall(proposalKind, bytes, label);
}

/** Encodes a command, followed by `padding` zeros. */
export function encodeCommand(
  { kind, key, expected, value }: KvCommand,
  padding: number,
): Uint8Array {
  const bytes = new Uint8Array(commandBytesMin + padding);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, kind === "put" ? 1 : 2);
  view.setUint8(1, key);
  view.setUint32(2, expected);
  view.setUint32(6, value);
  return bytes;
}

/** Decodes a command. */
export function decodeCommand(bytes: Uint8Array): KvCommand {
  const view = viewOf(bytes);
  return {
    kind: view.getUint8(0) === 1 ? "put" : "swap",
    key: view.getUint8(1),
    expected: view.getUint32(2),
    value: view.getUint32(6),
  };
}

function encodeNumber(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value);
  return bytes;
}

/** Decodes the number in a result. */
export function decodeNumber(bytes: Uint8Array): number {
  return viewOf(bytes).getUint32(0);
}

/** A client's request for one key. */
type KeyInput = { readonly kind: "get" } | Pick<KvCommand, "kind" | "expected" | "value">;

/** The specification of one key: every operation returns the value that was there before it. */
const keyModel: Model<number, KeyInput, number> = {
  initial: () => 0,
  step(state, input, output) {
    if (output !== undefined && output !== state) return illegal;
    if (input.kind === "get") return state;
    return input.kind === "put" || state === input.expected ? input.value : state;
  },
  nameOf: (state) => state,
  isReadOnly: (input) => input.kind === "get",
};

/**
 * Searches for an order of all calls that explains what clients were told, without using the log. All
 * attempts of a command in a session count as a single call. Throws a `Violation` of I11 if there is no such
 * order, and of I17 if the attempts of a command got different answers.
 */
export function checkKvHistory(records: readonly CallRecord<KvQuery, number>[]): void {
  const operations = records.filter((record) => {
    const { call } = record;
    if (call.kind === "read") return call.consistency !== "local";
    return commandOf(record) === undefined;
  });
  const verdict = checkHistory(keyModel, [
    ...operations.map(operationOf),
    ...commandsOfSessions(records).map((attempts, place) =>
      onceOf(attempts, records.length + place),
    ),
  ]);
  if (verdict.kind !== "illegal") return;
  throw new Violation("I11", `the history is not linearizable: ${JSON.stringify(verdict.window)}`);
}

/** The attempts of each command in a session. */
function commandsOfSessions(
  records: readonly CallRecord<KvQuery, number>[],
): (readonly CallRecord<KvQuery, number>[])[] {
  const attempts = new Map<number, CallRecord<KvQuery, number>[]>();
  for (const record of records) {
    const command = commandOf(record);
    if (command?.kind !== "command" && command?.kind !== "once") continue;
    attempts.set(record.number, [...(attempts.get(record.number) ?? []), record]);
  }
  return [...attempts.values()];
}

function onceOf(
  attempts: readonly CallRecord<KvQuery, number>[],
  id: number,
): Operation<KeyInput, number> {
  const first = at(attempts, 0);
  const command = commandOf(first);
  assert(command !== undefined && "command" in command, "it is a command of a session");
  const input = decodeCommand(command.command);
  const { client, order } = first;
  const operation = { id, client, key: String(input.key), input, order };
  return { ...operation, end: endOf(together(attempts)) };
}

function endOf(ending: CombinedOutcome): Operation<KeyInput, number>["end"] {
  switch (ending.kind) {
    case "applied":
      return { kind: "ok", output: decodeNumber(ending.result), order: ending.endOrder };
    case "failed":
      return { kind: "fail", order: ending.endOrder };
    case "unknown":
      return { kind: "unknown" };
  }
}

function operationOf(
  { call, client, order, endOrder = 0, ending }: CallRecord<KvQuery, number>,
  id: number,
): Operation<KeyInput, number> {
  const command = call.kind === "write" ? decodeCommand(call.command) : undefined;
  const key = call.kind === "write" ? command?.key : call.query.key;
  const input: KeyInput = command ?? { kind: "get" };
  const operation = { id, client, key: String(key), input, order };
  switch (ending.kind) {
    case "applied": {
      const output = decodeNumber(ending.result);
      return { ...operation, end: { kind: "ok", output, order: endOrder } };
    }
    case "answered":
      return { ...operation, end: { kind: "ok", output: ending.answer, order: endOrder } };
    case "failed":
      return { ...operation, end: { kind: "fail", order: endOrder } };
    default:
      return { ...operation, end: { kind: "unknown" } };
  }
}
