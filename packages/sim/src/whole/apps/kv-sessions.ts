import { at, type LogIndex } from "@quorate/core";
import {
  decodeSessionCommand,
  decodeSessionResult,
  encodeSessionCommand,
  type SessionCommand,
} from "@quorate/runtime";
import type { Draw } from "../../engine/draw.ts";
import { Violation } from "../../checking/checker.ts";
import type { Told } from "./app.ts";
import type { AppCall, CallRecord } from "./call.ts";
import { scatter } from "../ports/scatter.ts";

/** What a correct clock shows at the start, in milliseconds. */
const stampAtStart = 1_000_000;

/** The possible errors of clocks, in milliseconds; each node has one of these. */
const clockErrorsMs = [0, 0, 300, -300, 5000] as const;

/** Longer than any run: a session with this lifetime never expires. */
const ttlMsForEver = 2 ** 40;

/** How long sessions are remembered. Some times are so short that sessions expire while they are in use. */
const ttlsMs = [40, 200, 1000, ttlMsForEver] as const;

/**
 * How a command is to be proposed. This is encoded in front of the command, since the available sessions are
 * known only when the call is made; `prepared` then replaces it with the real header.
 */
const proposalKinds = ["open", "session", "session-from-here", "once"] as const;

/** One way to propose. */
export type ProposalKind = (typeof proposalKinds)[number];

/** Draws how to propose a command; undefined for a plain one. */
export function drawProposalKind(draw: Draw): ProposalKind | undefined {
  if (draw.chance(400)) return undefined;
  if (draw.chance(150)) return "open";
  if (draw.chance(150)) return "once";
  return draw.chance(150) ? "session-from-here" : "session";
}

/** A first byte that occurs neither in commands of the service nor in those of `exactlyOnce`. */
const proposalKindByte = 0x70;

/** Creates a placeholder call: `command`, tagged with how to propose it. `prepared` turns it into a real call. */
export function placeholderCall(
  proposalKind: ProposalKind,
  command: Uint8Array,
  label: string,
): AppCall<never> {
  const bytes = Uint8Array.of(proposalKindByte + proposalKinds.indexOf(proposalKind), ...command);
  // An additional session does no harm, but nobody can use a session before knowing it.
  return {
    kind: "write",
    command: bytes,
    label: `${label} (${proposalKind})`,
    repeats: proposalKind !== "open",
  };
}

/**
 * Completes a call: it uses a session that its client could know, and a time stamp from the clock of a node.
 */
export function prepared<Query>(call: AppCall<Query>, told: Told<Query>): AppCall<Query> {
  if (call.kind !== "write") return call;
  const proposalKind = proposalKinds[(call.command[0] ?? 0) - proposalKindByte];
  if (proposalKind === undefined) return call;
  const error = at(clockErrorsMs, scatter(clockErrorsMs.length, told.seed, 90, told.node));
  const stamp = stampAtStart + Math.floor(told.nowMs) + error;
  const before = told.records.find(({ number }) => number === told.number);
  const command = before === undefined ? undefined : commandOf(before);
  // A repeated command must be the same as before, or it would be a different one.
  const first = command ?? begin(proposalKind, call.command.subarray(1), told);
  return { ...call, command: encodeSessionCommand({ ...first, stamp }) };
}

function begin<Query>(
  proposalKind: ProposalKind,
  command: Uint8Array,
  { number, seed, records }: Told<Query>,
): Exclude<SessionCommand, { readonly kind: "plain" }> {
  if (proposalKind === "open") {
    return { kind: "open", stamp: 0, ttlMs: at(ttlsMs, scatter(ttlsMs.length, seed, 91, number)) };
  }
  const opened = records.filter((record) => isDone(record) && commandOf(record)?.kind === "open");
  const last = opened.slice(-2);
  const chosen = last[scatter(Math.max(1, last.length), seed, 92, number)];
  if (proposalKind === "once" || chosen === undefined || !("index" in chosen.ending)) {
    const key = Uint8Array.of(number >> 16, number >> 8, number);
    return { kind: "once", stamp: 0, ttlMs: ttlMsForEver, key, command };
  }
  const session = chosen.ending.index;
  const place = { kind: "command", stamp: 0, session, sequence: number, command } as const;
  // Everything before this command is forgotten, whether or not it was answered.
  if (proposalKind === "session-from-here") return { ...place, floor: number };
  return { ...place, floor: floorOf(session, number, records) };
}

/** The lowest number in a session that may still be repeated, at most `number`. */
function floorOf<Query>(
  session: LogIndex,
  number: number,
  records: readonly CallRecord<Query, unknown>[],
): number {
  let floor = number;
  for (const record of records) {
    const command = commandOf(record);
    if (command?.kind !== "command" || command.session !== session) continue;
    if (record.ending.kind !== "applied") floor = Math.min(floor, record.number);
  }
  return floor;
}

/** The session command in a write of the service; undefined if it is a plain command. */
export function commandOf<Query>({
  call,
}: Pick<CallRecord<Query, unknown>, "call">):
  | Exclude<SessionCommand, { readonly kind: "plain" }>
  | undefined {
  if (call.kind !== "write") return undefined;
  const command = decodeSessionCommand(call.command);
  switch (command.kind) {
    case "plain":
    case "malformed":
    case "unsupported":
      return undefined;
    default:
      return command;
  }
}

function isDone<Query>({ ending }: CallRecord<Query, unknown>): boolean {
  return ending.kind === "applied" && decodeSessionResult(ending.result)?.kind === "done";
}

/** Names what a result shows, for coverage; undefined if it does not concern sessions. */
export function eventIn(call: AppCall<unknown>, result: Uint8Array): string | undefined {
  const command = commandOf({ call });
  if (command === undefined) return undefined;
  return `session-${command.kind}-${decodeSessionResult(result)?.kind ?? "other"}`;
}

/** The combined outcome of all attempts of one command. */
export type CombinedOutcome =
  | { readonly kind: "applied"; readonly result: Uint8Array; readonly endOrder: number }
  | { readonly kind: "failed"; readonly endOrder: number }
  | { readonly kind: "unknown" };

/**
 * Combines the attempts of one command. It was applied if any attempt was, at the time of the first such
 * answer, and all results must be the same. Throws a `Violation` of I17 if they differ.
 */
export function together(attempts: readonly CallRecord<unknown, unknown>[]): CombinedOutcome {
  let applied: { readonly result: Uint8Array; readonly endOrder: number } | undefined;
  let isUnknown = false;
  let lastOrder = 0;
  for (const { number, ending, endOrder = 0 } of attempts) {
    lastOrder = Math.max(lastOrder, endOrder);
    if (ending.kind === "unknown" || ending.kind === "pending") isUnknown = true;
    if (ending.kind !== "applied") continue;
    const told = decodeSessionResult(ending.result);
    if (told?.kind === "expired") continue;
    if (told?.kind !== "applied" && told?.kind !== "replayed") {
      throw new Violation("I17", `call ${number} was answered ${told?.kind ?? "other bytes"}`);
    }
    if (applied !== undefined && String(applied.result) !== String(told.result)) {
      throw new Violation("I17", `call ${number} was made again, and had another result`);
    }
    if (applied === undefined || endOrder < applied.endOrder) {
      applied = { result: told.result, endOrder };
    }
  }
  if (applied !== undefined) return { kind: "applied", ...applied };
  return isUnknown ? { kind: "unknown" } : { kind: "failed", endOrder: lastOrder };
}
