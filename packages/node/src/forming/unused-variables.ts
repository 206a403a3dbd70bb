// Variables that are spelt correctly, and still have no effect on what the process starts.
import { processWide } from "@quorate/core";
import { optionFor } from "@quorate/runtime";
import {
  booleanOf,
  environmentVariable,
  prepareVariables,
  type VariableName,
  variableNames,
  warnOfSetting,
} from "../system/variables.ts";
import { givenIn } from "./unused-options.ts";

/** These are never unused: the command and scripts read them beside any member, or every member does. */
const alwaysUsed: readonly VariableName[] = [
  "ENDPOINTS",
  "TOKEN",
  "TOKEN_FILE",
  "USER",
  "PASSWORD",
  "CA",
  "CERT",
  "KEY",
  "BACKUP_PATH_STYLE",
  "DIRECT_WRITES",
  "EXITS_AT_FAILURE",
  "MEMORY_BYTES",
  "THREAD",
];

/** The other variables that a fixed member of `defaultStore` reads. */
export const fixedMemberVariables: readonly VariableName[] = [
  "CLUSTER",
  "CLUSTER_ID",
  "ID",
  "JOIN",
  "DATA_DIR",
  "FORMAT_MAX",
  "LISTEN",
  "HTTP",
  "SECRET",
  "SECRET_FILE",
  "INSECURE",
  "PEER_TLS_CA",
  "PEER_TLS_CERT",
  "PEER_TLS_KEY",
];

/** Says whether this process has a default store, for which its variables are then meant. */
export function variableUse(): { hasDefaultStore: boolean } {
  return processWide("variableUse", () => ({ hasDefaultStore: false }));
}

/** Returns the variables that take the place of `option` for the default store. */
export function variablesFor(option: string): string[] {
  return variableNames()
    .filter((name) => optionFor(name) === option)
    .map((name) => `QUORATE_${name}`);
}

/** Warns of the variables that are set and that `subject` does not use, with a `remedy`. Shows no value. */
export function warnOfUnusedVariables(
  subject: string,
  remedy: string,
  isUsed: (name: VariableName, text: string) => boolean,
): void {
  const unused = variableNames().filter((name) => {
    const text = environmentVariable(`QUORATE_${name}`)?.trim() ?? "";
    return text !== "" && !alwaysUsed.includes(name) && !isUsed(name, text);
  });
  if (unused.length === 0) return;
  warnOfSetting(
    `${subject} ignores ${unused.map((name) => `QUORATE_${name}`).join(", ")}. ${remedy}`,
  );
}

/** Warns of the variables that `caller` does not read, unless the program has passed them on in `options`. */
export function warnOfUnreadVariables(caller: string, options: object): void {
  prepareVariables();
  if (variableUse().hasDefaultStore) return;
  const given = new Map(givenIn(options));
  const remedy = "Pass such settings as options, or use defaultStore, which reads the variables";
  warnOfUnusedVariables(caller, remedy, (name, text) => {
    const value = given.get(optionFor(name));
    if (value === undefined) return name === "ON_LOSS" && text === "stop";
    if (name === "SECRET_FILE" || name === "JOIN") return true;
    if (typeof value === "boolean") return value === booleanOf(text);
    if (typeof value === "number") return value === Number(text);
    // A program may add to a variable, as it adds a folder to a path, or build an object from it.
    return typeof value !== "string" || value.includes(text.replace(/^\.\//, ""));
  });
}
