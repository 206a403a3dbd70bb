// The options that Node.js was started with, wherever they came from.
import { readFileSync } from "node:fs";
import { unlessRefused } from "./unless-refused.ts";
import { environmentVariable } from "./variables.ts";

/** A configuration file of Node.js, which may have a part for each major version. */
interface Config {
  readonly nodeOptions?: Readonly<Record<string, string | number | boolean | readonly string[]>>;
  readonly configs?: readonly { readonly nodeVersion: number; readonly config: Config }[];
}

/** The options as words of a command line. Later ones override earlier ones. */
export function nodeOptions(): string[] {
  const given = environmentVariable("NODE_OPTIONS")?.match(/("[^"]*"|\S)+/g) ?? [];
  const inherited = given.map((word) => word.replaceAll('"', ""));
  return [...(configFileOptions() ?? []), ...inherited, ...process.execArgv];
}

/**
 * The options in the file of `--config-file`; undefined if that can no longer be read. Permissions are left
 * out, since the file may have more of them in another section.
 */
export function configFileOptions(): string[] | undefined {
  const path = process.execArgv
    .flatMap((word) => /^--config-file=(.+)/.exec(word)?.[1] ?? [])
    .at(-1);
  if (path === undefined) return [];
  return unlessRefused(() => {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Node.js has checked the file
    const file = JSON.parse(readFileSync(path, "utf8")) as Config;
    const major = Number.parseInt(process.versions.node, 10);
    const config = file.configs?.find(({ nodeVersion }) => nodeVersion === major)?.config ?? file;
    return Object.entries(config.nodeOptions ?? {})
      .filter(([name]) => !/^(permission|allow-)/.test(name))
      .flatMap(([name, value]) =>
        typeof value === "boolean"
          ? `--${value ? "" : "no-"}${name}`
          : [value].flat().map((one) => `--${name}=${one}`),
      );
  });
}
