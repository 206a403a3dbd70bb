import { shown } from "@quorate/core";
import { checkHistory, type CheckOptions, type HistoryVerdict } from "./check-history.ts";
import { counterModel, counterVocabulary } from "./counter.ts";
import { HistoryError } from "./error.ts";
import {
  assembleHistory,
  type HistoryEvent,
  historyTextMax,
  linesOf,
  type ParsedHistory,
} from "./event.ts";
import { newReport, type HistoryReport } from "./report.ts";
import { parseJsonLines } from "./json-lines.ts";
import { parseKnossos } from "./knossos.ts";
import { kvModel, kvVocabulary } from "./kv.ts";
import { listModel, listVocabulary } from "./list.ts";
import type { Model } from "./model.ts";
import { parsePorcupine } from "./porcupine.ts";
import { registerModel, registerVocabulary } from "./register.ts";
import { formatOf, historyFormats, type HistoryFormat, strayInEdn } from "./text-format.ts";
import type { Vocabulary } from "./vocabulary.ts";

/** The name of a model that histories in text form can be checked against. */
export type ModelName = (typeof modelNames)[number];

/** The built-in models. */
export const modelNames = ["register", "kv", "counter", "list"] as const;

/** How to check a history in text form. */
export interface CheckTextOptions extends CheckOptions {
  /** The format of the text. By default, it is recognized from the first event. */
  readonly format?: HistoryFormat;
  /**
   * The model to check against. By default, it is the model that the text names, or else the first
   * model that has the text's first operation.
   */
  readonly model?: ModelName;
}

/**
 * Checks whether a history in text form is linearizable. Throws a `HistoryError` if the history is
 * unusable, and `invalid_options` if an option is wrong.
 */
export function checkHistoryText(text: string, options: CheckTextOptions = {}): HistoryReport {
  if (text.length > historyTextMax) {
    throw new HistoryError("limit", 0, `the history has more than ${historyTextMax} characters`);
  }
  const format = options.format ?? formatOf(text);
  const { events, model: named } = parse(text, options, format);
  const model = options.model ?? modelOf(events, named);
  const isPorcupine =
    format === "porcupine" ||
    (format === "edn" && options.format === undefined && hasEmptyForNone(events));
  // In the stores of porcupine's tests, a missing value is the empty string.
  const absent = isPorcupine ? "" : null;
  switch (model) {
    case "register":
      return check(model, registerModel, registerVocabulary, events, options);
    case "kv":
      return check(model, kvModel(absent), kvVocabulary, events, options);
    case "counter":
      return check(model, counterModel, counterVocabulary, events, options);
    case "list":
      return check(model, listModel, listVocabulary, events, options);
  }
}

function check<State, Input, Output>(
  name: ModelName,
  model: Model<State, Input, Output>,
  vocabulary: Vocabulary<Input, Output>,
  events: readonly HistoryEvent[],
  options: CheckOptions,
): HistoryReport {
  const parsed: ParsedHistory<Input, Output> = assembleHistory(vocabulary, events);
  const verdict: HistoryVerdict<State, Input, Output> = checkHistory(
    model,
    parsed.history,
    options,
  );
  return newReport(name, model, parsed, verdict);
}

const vocabularies: Readonly<Record<ModelName, Vocabulary<unknown, unknown>>> = {
  register: registerVocabulary,
  kv: kvVocabulary,
  counter: counterVocabulary,
  list: listVocabulary,
};

/** The events of a text, and the model that it names. */
type Parsed = ReturnType<typeof parseJsonLines>;

/**
 * Parses a text. The first line that is wrong in any way is the one to correct first: if one cannot be
 * parsed, an earlier one may not fit the history.
 */
function parse(text: string, options: CheckTextOptions, format: HistoryFormat): Parsed {
  try {
    const parsed = parseAs(format, text);
    const isGuess = options.format === undefined && format === "porcupine";
    if (isGuess && parsed.events.length === 0) refuseUnknown(text);
    return parsed;
  } catch (error) {
    if (!(error instanceof HistoryError) || error.line === 0) throw error;
    if (format === "edn") throw strayInEdn(text, error.line) ?? error;
    const before = text.split("\n", error.line - 1).join("\n");
    const { events, model } = parseAs(format, before);
    if (events.some(({ type }) => type === "invoke")) {
      assembleHistory(vocabularies[options.model ?? modelOf(events, model)], events);
    }
    throw error;
  }
}

function parseAs(format: HistoryFormat, text: string): Parsed {
  switch (format) {
    case "jsonl":
      return parseJsonLines(text);
    case "edn":
      return { events: parseKnossos(text), model: undefined };
    case "porcupine":
      return { events: parsePorcupine(text), model: undefined };
  }
}

/** Throws for a text in which no event was found, unless it is blank. */
function refuseUnknown(text: string): void {
  for (const { line, text: content } of linesOf(text)) {
    if (content === "") continue;
    const formats = historyFormats.join(", ");
    throw new HistoryError("syntax", line, `is no event of any format: ${formats}`);
  }
}

/**
 * Whether a history in EDN is one of porcupine's tests, whose stores return the empty string for a missing
 * value: some `get` did, none returned nil, and nothing was deleted.
 */
function hasEmptyForNone(events: readonly HistoryEvent[]): boolean {
  let isFound = false;
  for (const { type, name, fields } of events) {
    if (name === "delete") return false;
    if (type !== "ok" || name !== "get") continue;
    if (fields.is("value", null)) return false;
    isFound ||= fields.is("value", "");
  }
  return isFound;
}

function modelOf(events: readonly HistoryEvent[], named: string | undefined): ModelName {
  if (named !== undefined) {
    const known = modelNames.find((name) => name === named);
    if (known !== undefined) return known;
    const what = `the model is ${shown(named)}, must be one of ${modelNames.join(", ")}`;
    throw new HistoryError("version", 1, what);
  }
  const first = events.find(({ type }) => type === "invoke");
  if (first === undefined) throw new HistoryError("empty", 0, "there is no operation");
  const name = first.name ?? "";
  if (registerVocabulary.names.includes(name)) return "register";
  if (kvVocabulary.names.includes(name)) return "kv";
  if (counterVocabulary.names.includes(name)) return "counter";
  if (listVocabulary.names.includes(name)) return "list";
  throw new HistoryError("operation", first.line, `no model has the operation ${shown(name)}`);
}
