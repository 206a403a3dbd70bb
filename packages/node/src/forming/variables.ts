import { type RaftError, shortened } from "@quorate/core";
import { refusal } from "../disk/new-directory.ts";
import { booleanOf, type VariableName } from "../system/variables.ts";
import type { Discover } from "./discovery.ts";
import type { DiscoverOptions } from "./options.ts";

/**
 * Reads the options of a group that forms itself from environment variables. Returns undefined if there is
 * nothing to `discover`. `valueOf` takes a name without `QUORATE_`. Throws `invalid_options`.
 */
export function discoverOptionsIn(
  valueOf: (name: VariableName) => string | undefined,
  discover: Discover | undefined = valueOf("DISCOVER"),
): DiscoverOptions | undefined {
  if (discover === undefined) return undefined;
  const choice = <Value>(
    name: VariableName,
    values: Readonly<Record<string, Value>>,
  ): Value | undefined => {
    const text = valueOf(name);
    if (text === undefined || Object.hasOwn(values, text)) {
      return text === undefined ? undefined : values[text];
    }
    const words = Object.keys(values).join(", ");
    throw wrong(name, words.replace(/, (\w+)$/, " or $1"), text);
  };
  const flag = (name: VariableName): boolean | undefined => {
    const text = valueOf(name);
    const isOn = booleanOf(text);
    if (text === undefined || isOn !== undefined) return isOn;
    throw wrong(name, "1, 0, true or false", text);
  };
  const number = (name: VariableName): number | undefined => {
    const text = valueOf(name);
    if (text === undefined || /^\d+$/.test(text)) {
      return text === undefined ? undefined : Number(text);
    }
    throw wrong(name, "a number", text);
  };
  return {
    discover,
    ignore: valueOf("IGNORE"),
    secret: secretIn(valueOf),
    insecure: flag("INSECURE"),
    listen: valueOf("LISTEN"),
    advertise: valueOf("ADVERTISE"),
    expect: number("EXPECT"),
    mayFound: flag("MAY_FOUND"),
    zone: valueOf("ZONE"),
    host: valueOf("HOST"),
    dataDirLasts: flag("DATA_DIR_LASTS"),
    onLoss: choice("ON_LOSS", { stop: "stop", auto: "auto", continue: "continue" } as const),
    lossWaitMs: number("LOSS_WAIT_MS"),
    leaveWaitMs: number("LEAVE_WAIT_MS"),
    backup: valueOf("BACKUP"),
    backupIntervalMs: number("BACKUP_INTERVAL_MS"),
    leavesAtSignal: flag("LEAVES_AT_SIGNAL"),
  };
}

/** Reads the option `secret` from variables, as `discoverOptionsIn` does. Throws `invalid_options`. */
export function secretIn(
  valueOf: (name: VariableName) => string | undefined,
): DiscoverOptions["secret"] {
  const [secret, file] = [valueOf("SECRET"), valueOf("SECRET_FILE")];
  if (secret !== undefined && file !== undefined) {
    throw refusal("set QUORATE_SECRET or QUORATE_SECRET_FILE, not both");
  }
  return file === undefined ? secret : { file };
}

/** The error for a fixed member that has a backup target in `setting`, which it would not use. */
export function noBackups(setting: string): RaftError {
  return refusal(
    `fixed members make no backups by themselves: remove ${setting}, and run "quorate snapshot save FILE" ` +
      "regularly, or let the group form itself with QUORATE_DISCOVER",
  );
}

function wrong(name: VariableName, expected: string, text: string): RaftError {
  return refusal(`QUORATE_${name} must be ${expected}: got ${shortened(text)}`);
}
