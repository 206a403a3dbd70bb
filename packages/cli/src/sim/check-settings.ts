import type { HistoryFormat, ModelName } from "@quorate/sim";

/** How to check a history, according to the command line. */
export interface CheckSettings {
  readonly format?: HistoryFormat;
  readonly model?: ModelName;
  /** The maximum number of steps of the search. */
  readonly budget?: number;
  /** The maximum memory for the search, in MiB. */
  readonly memoryMib?: number;
  readonly json: boolean;
}

// Repeated here, so that the command line can be parsed without loading the code that runs it.

/** The possible formats of a history. */
export const formats: readonly HistoryFormat[] = ["jsonl", "edn", "porcupine"];

/** The models against which a history can be checked. */
export const models: readonly ModelName[] = ["register", "kv", "counter", "list"];
