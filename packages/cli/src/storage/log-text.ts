import { describeEntry, type Entry, none } from "@quorate/core";
import type { InspectedDataDir, LineageStep } from "@quorate/node";
import { decodeSessionCommand, isOfWitness } from "@quorate/runtime";
import type { Batch, FoundBatch } from "@quorate/wal";
import { describeConfState, describeOrigin, witnessMark } from "../group/member-command.ts";
import {
  base64,
  describeStoreCommand,
  describeUnreadable,
  quoted,
  storeCommandJson,
} from "./command-text.ts";

/** The contents of a log, as lines for people and as JSON. */

const widths = [11, 11, 7, 19, 12, 6, 6, 0] as const;

/** The heading of the batches of a segment. */
export function renderSegment(name: string, bytes: number): string {
  const names = ["offset", "bytes", "batch", "entries", "after", "term", "vote", "commit"];
  return `${name}, ${bytes} bytes\n${row(names)}`;
}

/** One batch, as a row below `renderSegment`. */
export function renderBatch({ batch, offset, bytes }: FoundBatch): string {
  const { number, prev, hardState, isReset } = batch;
  const { term, vote, commitIndex } = hardState;
  const numbers = [offset, bytes, number, rangeOf(batch), `${prev.term}/${prev.index}`];
  const state = [term, vote === none ? "none" : vote, commitIndex];
  return `${row([...numbers, ...state])}${isReset ? "  the log starts over" : ""}`;
}

function row(cells: readonly (string | number)[]): string {
  return `  ${cells.map((cell, at) => String(cell).padEnd(widths[at] ?? 0)).join(" ")}`;
}

function rangeOf({ entries }: Batch): string {
  const [first] = entries;
  if (first === undefined) return "none";
  return `${first.index}-${first.index + entries.length - 1} (${entries.length})`;
}

/** One entry: its id, its kind, the length of its data, and how the key-value store interprets it. */
export function renderEntry(entry: Entry): string {
  if (entry.kind !== "command") return `    ${describeEntry(entry)}`;
  const { term, index, data } = entry;
  return `    ${term}/${index} command, ${data.length} bytes: ${describeCommand(data)}`;
}

function describeCommand(data: Uint8Array): string {
  const outer = decodeSessionCommand(data);
  switch (outer.kind) {
    case "plain":
      return describeStoreCommand(outer.command);
    case "open":
      return `open a session, kept for ${outer.ttlMs} ms`;
    case "close":
      return `close session ${outer.session}`;
    case "command": {
      const { session, sequence, command } = outer;
      return `session ${session}, number ${sequence}: ${describeStoreCommand(command)}`;
    }
    case "once":
      return `once ${quoted(outer.key)}: ${describeStoreCommand(outer.command)}`;
    case "malformed":
    case "unsupported":
      return describeUnreadable(outer, data);
  }
}

/** The summary at the end of `log inspect`: which node the log belongs to, and its condition. */
export function renderDataDir(found: InspectedDataDir): string {
  const { path, log, lineage, confState, members, removed, changeCountAfter } = found;
  const { identity, incarnation, base, last, hardState } = log;
  const { term, vote, commitIndex } = hardState;
  const changes = changeCountAfter === 0 ? "" : `; ${changeCountAfter} changes after that`;
  const rows: (readonly [string, string])[] = [
    ["directory", path],
    ["in use", inUse(found)],
    ["group", identity?.clusterId ?? "unknown"],
    ...lineage.map((step) => ["", renderStep(step)] as const),
    ["node", `${identity?.nodeId ?? "unknown"}, incarnation ${hex(incarnation)}`],
    ["origin", describeOrigin(found.origin)],
    ["log", `after ${base.term}/${base.index}, to ${last.term}/${last.index}`],
    ["state", `term ${term}, vote ${vote === none ? "none" : vote}, commit ${commitIndex}`],
    ["members", `${describeConfState(confState)}, as of ${commitIndex}${changes}`],
    ...members.map(({ id, address, isWitness }) => {
      return ["", `${id}${witnessMark(isWitness)}: ${address || "address unknown"}`] as const;
    }),
    ["removed", removed.length === 0 ? "none" : removed.join(", ")],
    ...log.snapshots.map((snapshot) => ["snapshot", renderSnapshot(snapshot, found)] as const),
    ...verdictRows(found),
  ];
  return rows.map(([name, text]) => `${name.padEnd(10)} ${text}`).join("\n");
}

function renderSnapshot(
  { name, stored, isNewest }: InspectedDataDir["log"]["snapshots"][number],
  { log }: InspectedDataDir,
): string {
  const { snapshot, contentBytes, external } = stored;
  const state = external ? "kept by the state machine" : `${contentBytes} bytes of state`;
  const content = isOfWitness(log.incarnation) ? "no state" : state;
  return `${name}: ${snapshot.term}/${snapshot.index}, ${content}${isNewest ? "" : ", superseded"}`;
}

function renderStep({ fromClusterId, fromId, term, index, reason, at }: LineageStep): string {
  const why = reason === "" ? "" : `: ${reason}`;
  return `continues node ${fromId} of ${fromClusterId} after ${term}/${index}, since ${at}${why}`;
}

/** The condition of a log, as rows with a name and a text. */
export function verdictRows({ holder, log }: InspectedDataDir): (readonly [string, string])[] {
  const { torn, damages, isReset } = log;
  const who = holder === undefined ? "cut short by a crash" : "being written now, or cut short";
  const rows: (readonly [string, string])[] = torn.map(({ name, offset }) => {
    return ["torn", `${name}, byte ${offset}: ${who}; it does not count`];
  });
  if (isOfWitness(log.incarnation)) rows.push(["witness", "this node has the log, but no state"]);
  if (isReset && damages.length === 0) {
    rows.push([
      "reset",
      "a crash interrupted the receipt of a snapshot; the next start completes it",
    ]);
  }
  if (damages.length === 0) return [...rows, ["verdict", "the node can start from it"]];
  return [...rows, ...damages.map(({ message }) => ["damaged", message] as const)];
}

/** Which process uses the directory, in words. */
export function inUse({ holder }: InspectedDataDir): string {
  if (holder === undefined) return "no";
  return holder.pid === undefined ? "by a process" : `by process ${holder.pid}`;
}

/** Returns what `renderDataDir` shows of a data directory, as a value for JSON. */
export function dataDirJson(found: InspectedDataDir): object {
  const { log, ...rest } = found;
  const { entries: _none, incarnation, damages, snapshots, ...plain } = log;
  return {
    ...rest,
    ...plain,
    incarnation: hex(incarnation),
    ...(isOfWitness(incarnation) && { isWitness: true }),
    snapshots: snapshots.map(({ name, bytes, stored, isNewest }) => {
      const { snapshot, contentBytes, checksum, external } = stored;
      return { name, bytes, ...snapshot, contentBytes, checksum, external, isNewest };
    }),
    damages: damages.map(({ code, message }) => ({ code, message })),
  };
}

/** A batch without its entries, as a value for JSON. */
export function batchJson({ batch, offset, bytes }: FoundBatch): object {
  const { number, prev, hardState, isReset, entries } = batch;
  const entryCount = entries.length;
  return { kind: "batch", offset, bytes, number, prev, entryCount, isReset, hardState };
}

/** An entry, as a value for JSON. Keys and values are in base64. */
export function entryJson({ term, index, kind, data }: Entry): object {
  const entry = { kind: "entry", term, index, entryKind: kind, bytes: data.length };
  if (kind !== "command") return entry;
  const outer = decodeSessionCommand(data);
  if (!("command" in outer)) return { ...entry, session: outer };
  const command = storeCommandJson(outer.command);
  if (outer.kind === "plain") return { ...entry, command };
  const { command: _inner, ...session } = outer;
  if (session.kind === "command") return { ...entry, session, command };
  return { ...entry, session: { ...session, key: base64(session.key) }, command };
}

function hex(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString("hex") || "unknown";
}
