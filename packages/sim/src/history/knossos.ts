import { type Edn, type EdnMap, itemsOf, mapOf, nameOf, parseEdn } from "./edn.ts";
import { Fields } from "./fields.ts";
import { HistoryError } from "./error.ts";
import { type HistoryEvent, checkEventCount } from "./event.ts";

/**
 * Parses a history in EDN, as written by Jepsen and Knossos: maps with `:process`, `:type`, `:f` and
 * `:value`, either in a vector or list, or one after the other. Events without a numbered process, such as
 * those of the nemesis, are ignored. If the `:value` of the first call is `[key value]`, as in Jepsen's tests
 * of independent keys, all others must be. Throws a `HistoryError`.
 */
export function parseKnossos(text: string): readonly HistoryEvent[] {
  const events: HistoryEvent[] = [];
  let isKeyed = false;
  for (const value of parseEdn(text)) {
    for (const one of itemsOf(value) ?? [value]) {
      const map = mapOf(one);
      if (map === undefined) {
        throw new HistoryError("syntax", lineOf(one), "a history consists of maps");
      }
      if (events.length === 0) isKeyed = hasKeyedValue(map);
      const event = eventOf(map, isKeyed);
      if (event === undefined) continue;
      checkEventCount(events, event.line);
      events.push(event);
    }
  }
  return events;
}

/** The event that a map describes, or undefined if it does not concern a client. */
export function eventOf({ line, entries }: EdnMap, isKeyed = false): HistoryEvent | undefined {
  const process = entries.get("process");
  if (typeof process !== "number") {
    if (process !== undefined) return undefined;
    throw new HistoryError("field", line, ":process is missing");
  }
  if (!Number.isSafeInteger(process) || process < 0) {
    throw new HistoryError("field", line, `:process is ${process}, must be at least 0`);
  }
  const type = nameOf(entries.get("type"));
  if (type !== "invoke" && type !== "ok" && type !== "fail" && type !== "info") {
    throw new HistoryError("field", line, ":type must be :invoke, :ok, :fail or :info");
  }
  const name = nameOf(entries.get("f"));
  if (name === undefined) throw new HistoryError("field", line, ":f must be a keyword");
  const given = entries.get("value") ?? null;
  const [key, value = null] = isKeyed ? (pairOf(given) ?? []) : [entries.get("key"), given];
  if (isKeyed && key === undefined && (type === "invoke" || type === "ok")) {
    throw new HistoryError("field", line, ":value must be [key value], as in the first call");
  }
  const fields =
    name === "cas" ? swapFields(line, type, value) : [["value", plain(value)] as const];
  return {
    line,
    client: process,
    type,
    name,
    key: keyOf(key),
    fields: new Fields(line, new Map(fields)),
  };
}

/** Whether the `:value` of a call is `[key value]`. That of a compare-and-set is a pair in any case. */
function hasKeyedValue({ entries }: EdnMap): boolean {
  const [, value] = pairOf(entries.get("value")) ?? [];
  if (value === undefined || entries.has("key")) return false;
  return nameOf(entries.get("f")) !== "cas" || pairOf(value) !== undefined;
}

/** The fields of a compare-and-set in the terms of HISTORY.md. Only its call needs them. */
function swapFields(
  line: number,
  type: HistoryEvent["type"],
  value: Edn,
): readonly (readonly [string, unknown])[] {
  const pair = pairOf(value);
  if (pair !== undefined) {
    return [
      ["from", plain(pair[0])],
      ["to", plain(pair[1])],
    ];
  }
  if (type !== "invoke") return [];
  throw new HistoryError("field", line, ":value of :cas must be [from to]");
}

function pairOf(value: Edn | undefined): readonly [Edn, Edn] | undefined {
  const [first, second, ...rest] = itemsOf(value) ?? [];
  return first === undefined || second === undefined || rest.length > 0
    ? undefined
    : [first, second];
}

/** The line of a value; 0 if it does not know its line. */
function lineOf(value: Edn): number {
  return typeof value === "object" && value !== null ? value.line : 0;
}

/** The value as JSON: names become strings. */
function plain(value: Edn): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value.kind === "name") return value.name;
  return itemsOf(value)?.map(plain) ?? {};
}

function keyOf(key: Edn | undefined): string | undefined {
  if (key === undefined || key === null) return undefined;
  return typeof key === "string" ? key : JSON.stringify(plain(key));
}
