import { shortened, shown } from "@quorate/core";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { kindOf, presentName } from "./flags.ts";

/** The settings of a member as text, by the present names of their flags. */
export interface RawSettings {
  readonly values: ReadonlyMap<string, string>;
  /** The variables and keys that mean nothing, and the flags that a file overrules. */
  readonly unknown: readonly string[];
}

/** The error for settings that are well-formed, but unusable. Its status is that of etcd. */
export function unusable(message: string): CommandError {
  return new CommandError(message, exitStatus.failed);
}

/** Parses flags as Go does: with one dash or two, and a value after `=` or a space. Throws `CommandError`. */
export function parseFlags(argv: readonly string[]): Map<string, string> {
  const values = new Map<string, string>();
  const left = [...argv];
  for (let word = left.shift(); word !== undefined; word = left.shift()) {
    if (word === "--" && left.length === 0) break;
    const [, written, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (written === undefined) throw unusable(notFlag(word));
    const name = written === "h" ? "help" : presentName(written);
    const kind = kindOf(name);
    if (kind === undefined) {
      throw new CommandError(
        `flag provided but not defined: -${shortened(written)} (--help lists the flags)`,
      );
    }
    const value = attached ?? (kind === "switch" ? "true" : left.shift());
    if (value === undefined) throw new CommandError(`flag needs an argument: -${written}`);
    values.set(name, value);
  }
  return values;
}

function notFlag(word: string): string {
  if (word === "gateway" || word === "grpc-proxy") return `there is no ${word}: use that of etcd`;
  const hint = /^(true|false)$/.test(word) ? `: write --switch=${word}` : "";
  return `${shown(word)} is not a valid flag${hint}`;
}

/** Adds the `ETCD_*` variables to `flags`. Throws `CommandError` if they do not fit together. */
export function withVariables(
  flags: ReadonlyMap<string, string>,
  environment: Readonly<Record<string, string | undefined>>,
): RawSettings {
  const values = new Map(flags);
  const unknown: string[] = [];
  for (const [variable, value = ""] of Object.entries(environment)) {
    if (!variable.startsWith("ETCD_") || value === "") continue;
    const name = presentName(variable.slice("ETCD_".length).toLowerCase().replaceAll("_", "-"));
    // etcd refuses a variable beside its flag even if their values are equal, which is no conflict.
    // Images set ETCD_VERSION to say what they contain.
    if (kindOf(name) === undefined || name === "version" || name === "help") unknown.push(variable);
    else if ((flags.get(name) ?? value) === value) values.set(name, value);
    else throw unusable(`${variable} contradicts --${name}: give only one of them`);
  }
  // etcd asks this of flags and variables, but not of a file.
  if (values.get("listen-client-urls") && !values.get("advertise-client-urls")) {
    throw unusable(
      "--advertise-client-urls is required when --listen-client-urls is set explicitly",
    );
  }
  return { values, unknown };
}
