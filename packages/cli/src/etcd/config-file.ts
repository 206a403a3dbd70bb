import { readFileSync } from "node:fs";
import { decodeText, messageOf } from "@quorate/core";
import { parseDocument } from "yaml";
import { kindOf, presentName } from "./flags.ts";
import { type RawSettings, unusable } from "./raw-settings.ts";

/**
 * The settings in the file at `path`. As in etcd, they take the place of all `flags`, except for those that
 * etcd does not have. Throws `CommandError`.
 */
export function withConfigFile(flags: ReadonlyMap<string, string>, path: string): RawSettings {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw unusable(`cannot read the configuration file ${path}: ${messageOf(error)}`);
  }
  const { values, unknown } = parseConfig(bytes, path);
  const own = [...flags].filter(([name]) => name === "import" || name === "http");
  const ignored = [...flags.keys()].filter((name) => !/^(import|http|config-file)$/.test(name));
  return {
    values: new Map([...values, ...own]),
    unknown: [...unknown, ...ignored.map((name) => `--${name}`)],
  };
}

/** Parses a configuration file of etcd, which is YAML or JSON. Throws `CommandError`. */
export function parseConfig(bytes: Uint8Array, path: string): RawSettings {
  const values = new Map<string, string>();
  const unknown: string[] = [];
  const text = decodeText(bytes).replaceAll(/\r\n?/g, "\n");
  for (const [key, value] of flattened(mappingOf(text, path))) {
    const name = presentName(key);
    const kind = kindOf(name);
    const list: unknown[] = Array.isArray(value) ? value : [value];
    // Files that were made from the sample of 3.4 or 3.5 turn on the API v2. etcd 3.6 passes over that.
    if (kind === undefined || name === "enable-v2") unknown.push(key);
    else if (!list.every((item) => typeof item === "string")) {
      throw unusable(`${path}: ${key} must be a value, or a list of values`);
    } else if (!/^(~|null|)$/.test(list.join(","))) {
      values.set(name, kind === "switch" ? switchOf(list.join(",")) : list.join(","));
    }
  }
  // A member with nothing but defaults would found a cluster that nobody asked for.
  if (values.size === 0 && unknown.length > 0) {
    throw unusable(`${path} has no setting of etcd: it has ${unknown.slice(0, 3).join(", ")}`);
  }
  return { values, unknown };
}

/** All values stay text, as those of flags are: a name such as 007 is not a number. */
function mappingOf(text: string, path: string): ReadonlyMap<unknown, unknown> {
  const document = parseDocument(text, { schema: "failsafe", merge: true, uniqueKeys: false });
  let content: unknown;
  try {
    if (document.errors[0] !== undefined) throw document.errors[0];
    content = document.toJS({ mapAsMap: true });
  } catch (error) {
    throw unusable(`${path} is not YAML: ${error instanceof Error ? error.message : ""}`);
  }
  if (content instanceof Map) return content;
  if (content === null || content === "") return new Map();
  throw unusable(`${path} must consist of lines such as "name: infra1"`);
}

/** The keys of the sections on security whose flags are not simply the key with a prefix. */
const renamed: ReadonlyMap<string, string> = new Map([
  ["allowed-hostname", "client-cert-allowed-hostname"],
  ["allowed-cn", "client-cert-allowed-hostname"],
  ["peer-allowed-hostname", "peer-cert-allowed-hostname"],
  ["peer-allowed-cn", "peer-cert-allowed-cn"],
]);

const prefixOfSection: ReadonlyMap<unknown, string> = new Map([
  ["client-transport-security", ""],
  ["peer-transport-security", "peer-"],
  ["discovery-config", ""],
  ["socket-options", "socket-"],
]);

/** The entries of `mapping` and its sections, under the names of their flags. */
function* flattened(mapping: ReadonlyMap<unknown, unknown>): Generator<[string, unknown]> {
  for (const [key, value] of mapping) {
    const prefix = prefixOfSection.get(key);
    if (prefix !== undefined && value instanceof Map) {
      for (const [inner, setting] of value) {
        const name = `${prefix}${String(inner)}`;
        yield [renamed.get(name) ?? name, setting];
      }
    } else if (prefix === undefined || value !== "") yield [String(key), value];
  }
}

/** The YAML that etcd reads has more words for yes and no than flags have. */
function switchOf(word: string): string {
  if (/^(y|yes|on)$/i.test(word)) return "true";
  return /^(n|no|off)$/i.test(word) ? "false" : word;
}
