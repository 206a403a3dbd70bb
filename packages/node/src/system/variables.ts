// The variables of the environment: their names, how they are read, and which ones are misspelt.
//
// The variables that were warned of are a plain set, and not `Alerts`: all copies of the library in a process
// share that set, and may be of different versions.
import { pointerTo, processWide, shortened } from "@quorate/core";
import { restoreNames, swallowedVariables } from "./misnamed-variables.ts";
import { unlessRefused } from "./unless-refused.ts";

/** Every variable that a user can set, without `QUORATE_`. A repository check keeps the list complete. */
const settings = [
  "ADVERTISE",
  "BACKUP",
  "BACKUP_INTERVAL_MS",
  "BACKUP_PATH_STYLE",
  "CA",
  "CERT",
  "CLUSTER",
  "CLUSTER_ID",
  "DATA_DIR",
  "DATA_DIR_LASTS",
  "DIRECT_WRITES",
  "DISCOVER",
  "ENDPOINTS",
  "EXITS_AT_FAILURE",
  "EXPECT",
  "FORMAT_MAX",
  "HOST",
  "HTTP",
  "ID",
  "IGNORE",
  "INSECURE",
  "JOIN",
  "KEY",
  "LEAVES_AT_SIGNAL",
  "LEAVE_WAIT_MS",
  "LISTEN",
  "LOSS_WAIT_MS",
  "MAY_FOUND",
  "MEMORY_BYTES",
  "ON_LOSS",
  "PASSWORD",
  "PEER_TLS_CA",
  "PEER_TLS_CERT",
  "PEER_TLS_KEY",
  "SECRET",
  "SECRET_FILE",
  "THREAD",
  "TOKEN",
  "TOKEN_FILE",
  "USER",
  "ZONE",
] as const;

/** What `quorate lock` and `quorate lead` set for the command that they run. */
const forChildren = ["FENCE", "LEAD", "LOCK"];

const prefix = "QUORATE_";
const known: ReadonlySet<string> = new Set(
  [...settings, ...forChildren].map((name) => prefix + name),
);
/** How much of an unknown name is compared and shown. */
const nameLengthMax = 80;

/** The name of a variable that a user can set, without `QUORATE_`. */
export type VariableName = (typeof settings)[number];

type Variables = Readonly<Record<string, string | undefined>>;

/** A variable of this process; undefined if it is not set, or if a sandbox forbids reading it. */
export function environmentVariable(name: string): string | undefined {
  return unlessRefused(() => process.env[name]);
}

/** What the value of a variable that switches something on or off means; undefined if it is neither. */
export function booleanOf(text: string | undefined): boolean | undefined {
  const word = text?.trim().toLowerCase();
  if (word === "1" || word === "true") return true;
  return word === "0" || word === "false" ? false : undefined;
}

/** Returns the names of all variables that a user can set. */
export function variableNames(): readonly VariableName[] {
  return settings;
}

/**
 * Prints on standard error that a setting has no effect, once in a process. No `onError` hears of it, since a
 * handler may end a program that works.
 */
export function warnOfSetting(warning: string): void {
  const told = processWide("unknownVariables", () => new Set<string>());
  if (told.has(warning)) return;
  told.add(warning);
  // oxlint-disable-next-line no-console -- a setting that has no effect must not be silent
  console.error(
    "%s",
    `quorate: ${warning}. See ${pointerTo("quorate-warns-about-the-platform-or-a-variable")}`,
  );
}

/** Sets the variables that Node.js has misnamed, for all who read them later, and warns of them. */
export function restoreVariables(): void {
  for (const warning of unlessRefused(() => restoreNames(process.env)) ?? []) {
    warnOfSetting(warning);
  }
}

/**
 * Restores misnamed variables, and warns of each variable that looks like one of Quorate's and is none. Every
 * way to start calls this before it reads a variable.
 */
export function prepareVariables(): void {
  restoreVariables();
  for (const warningsOf of [swallowedVariables, unknownVariables]) {
    const warnings = unlessRefused(() => warningsOf(process.env)) ?? [];
    for (const warning of warnings) warnOfSetting(warning);
  }
}

/** A warning for each of `variables` that begins with `QUORATE_` and means nothing. None shows a value. */
export function unknownVariables(variables: Variables): string[] {
  const isUnknown = (name: string): boolean => {
    // Only Windows finds a variable whatever the case of its name.
    const exact = process.platform === "win32" ? name.toUpperCase() : name;
    return /^QUORATE_/i.test(name) && !known.has(exact) && !isInjected(name, variables);
  };
  return Object.keys(variables)
    .filter((name) => isUnknown(name) && variables[name] !== "")
    .map((name) => {
      // After a space or a colon, the name may go on with what was meant as its value.
      const word = shortened(name.replace(/\W.*/s, "…"), nameLengthMax);
      const nearest = nearestTo(word.toUpperCase().slice(prefix.length), settings);
      return (
        `the variable ${word} is unknown, and has no effect. ` +
        `The nearest known one is ${prefix}${nearest}`
      );
    });
}

/** Whether Kubernetes or a link of Docker has set `name`, for a service whose name begins with "quorate". */
function isInjected(name: string, variables: Variables): boolean {
  if (/_SERVICE_(HOST$|PORT($|_))|_PORT_\d+_(TCP|UDP|SCTP)($|_)/.test(name)) return true;
  const [, service] = /^(.+?)_(?:PORT$|NAME$|ENV_)/.exec(name) ?? [];
  return service !== undefined && /^(tcp|udp|sctp):\/\//.test(variables[`${service}_PORT`] ?? "");
}

/** Which of `names` has the greatest share of its characters, and of those of `name`, in common with it. */
export function nearestTo(name: string, names: readonly string[]): string {
  const shares = names.map((one) => commonLength(name, one) / (name.length + one.length));
  return names[shares.indexOf(Math.max(...shares))] ?? "";
}

/** The length of the longest sequence of characters that both texts contain in the same order. */
function commonLength(one: string, other: string): number {
  let above = Array.from({ length: other.length + 1 }, () => 0);
  for (const character of one) {
    const row = [0];
    for (let column = 0; column < other.length; column++) {
      const matched = (above[column] ?? 0) + Number(character === other[column]);
      row.push(Math.max(matched, above[column + 1] ?? 0, row[column] ?? 0));
    }
    above = row;
  }
  return above[other.length] ?? 0;
}
