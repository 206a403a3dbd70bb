// Messages name a setting by its variable, since most groups are those of `defaultStore`. A replica of
// `startReplica` reads no such variable, so its messages name the option instead.
import { shown } from "@quorate/core";

/** The options that are not named like their variables. */
const renamed: Readonly<Record<string, string>> = {
  MEMORY_BYTES: "memoryBytesMax",
  SECRET_FILE: "secret",
  PEER_TLS_CA: "tls",
  PEER_TLS_CERT: "tls",
  PEER_TLS_KEY: "tls",
};

/** The variables that every replica reads. */
const alwaysRead = new Set(["BACKUP_PATH_STYLE", "DIRECT_WRITES", "MEMORY_BYTES"]);

/** A variable that is not part of a program's text, with a value or with its option. */
const mention =
  /(?<!env\.)QUORATE_([A-Z_]+)(?:=(\S*[^\s,.;])| \(or the option \w+\)|, or the option \w+,| or the option \w+)?/g;

/** The option that takes the place of the variable `QUORATE_<name>`. */
export function optionFor(name: string): string {
  return (
    renamed[name] ??
    name.toLowerCase().replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  );
}

/** Returns `text` for the reader of a replica, which has options instead of variables, and no store. */
export function withOptionNames(text: string): string {
  return text
    .replaceAll("an empty store", "an empty state")
    .replaceAll(mention, (whole, name: string, value: string | undefined) => {
      if (alwaysRead.has(name)) return whole;
      if (name === "SECRET_FILE") return "secret: { file }";
      return value === undefined
        ? `options.${optionFor(name)}`
        : `${optionFor(name)}: ${shown(value)}`;
    });
}
