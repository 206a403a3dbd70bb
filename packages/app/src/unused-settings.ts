// Warnings about the options and variables that `defaultStore` ignores.
import { shown } from "@quorate/core";
import { isBackupTarget } from "@quorate/forming";
import {
  fixedMemberVariables,
  givenIn,
  variablesFor,
  variableUse,
  warnOfSetting,
  warnOfUnusedVariables,
} from "@quorate/node";
import type { FormingHooks, StorePlan } from "./environment.ts";

/** Warns of what `defaultStore` was given beside the options that it takes. */
export function warnOfOtherOptions(others: object): void {
  for (const [name] of givenIn(others)) {
    const variables = variablesFor(name).join(name === "tls" ? ", " : " or ");
    const remedy =
      variables === ""
        ? "Check its spelling, or use openStore, which takes more options"
        : `Set ${variables} instead`;
    warnOfSetting(`defaultStore ignores the option ${shown(name)}. ${remedy}`);
  }
}

/** Warns of the `hooks` that differ from the `earlier` ones, with which the default store was opened. */
export function warnOfLateOptions(hooks: FormingHooks, earlier: FormingHooks): void {
  for (const [name, value] of givenIn(hooks)) {
    // A module that is evaluated again makes new functions and objects, which read the same.
    if (textOf(value) === textOf(Reflect.get(earlier, name))) continue;
    warnOfSetting(
      `defaultStore ignores the new value of the option ${name}, since its store is already open. ` +
        "Give that value to the first call",
    );
  }
}

function textOf(value: unknown): string {
  return String(isBackupTarget(value) ? "a target" : value);
}

/** Warns of the variables and `hooks` that `plan` leaves out. */
export function warnOfUnplanned(plan: StorePlan, hooks: FormingHooks = {}): void {
  variableUse().hasDefaultStore = true;
  if ("instance" in plan) {
    const { options } = plan.instance;
    for (const [name, value] of givenIn(hooks)) {
      if (Reflect.get(options, name) === value) continue;
      warnOfSetting(
        `defaultStore ignores the option ${name}, since ${variablesFor(name).join()} is set`,
      );
    }
    if (options.backup === undefined && options.backupIntervalMs !== undefined) {
      warnOfSetting(
        "QUORATE_BACKUP_INTERVAL_MS and backupIntervalMs have no effect without QUORATE_BACKUP",
      );
    }
    return;
  }
  const isFixed = "candidates" in plan;
  const subject = isFixed ? "a fixed member of QUORATE_CLUSTER" : "a client of QUORATE_ENDPOINTS";
  const remedy = isFixed
    ? "Such settings need QUORATE_DISCOVER"
    : "Give such settings to the members";
  // A client may share the file with its members' variables, so it names only those that promise safety.
  warnOfUnusedVariables(subject, remedy, (name) =>
    isFixed ? fixedMemberVariables.includes(name) : name !== "BACKUP" && name !== "ON_LOSS",
  );
  for (const [name] of givenIn(hooks)) {
    warnOfSetting(`${subject} ignores the option ${name}. ${remedy}`);
  }
}
