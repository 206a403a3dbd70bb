import {
  booleanOf,
  checkLocalOffPlatform,
  defaultDataDir,
  type DiscoverOptions,
  discoverOptionsIn,
  noBackups,
  warnOfUnusedVariables,
} from "@quorate/node";
import { type Command, InvalidArgumentError, Option } from "commander";
import { CommandError } from "../shell/exit-status.ts";
import { variable } from "../shell/nearby.ts";
import { integer } from "../shell/options.ts";

/** The flags that make sense only for a fixed member. */
const fixedFlags = ["--id", "--cluster", "--join", "--learner", "--priority"];

/**
 * The flags that an instance shares with a fixed member, and for which it reads an environment
 * variable, as an instance in an application does.
 */
const sharedFlags = [
  ...["--http", "--data-dir", "--cluster-id", "--format-max", "--token-file", "--insecure"],
  ...["--peer-tls-ca", "--peer-tls-cert", "--peer-tls-key"],
];

const defaults = { "--http": "127.0.0.1:8001", "--data-dir": defaultDataDir };

/** Adds the options for a group that forms itself. */
export function addDiscover(command: Command): void {
  for (const option of discoverFlags()) command.addOption(option);
}

function discoverFlags(): Option[] {
  const option = (flags: string, text: string): Option => new Option(flags, text);
  return [
    option(
      "--discover <name:port>",
      "form a group with the instances behind this name; or srv:NAME, a list of HOST:PORT, or local",
    ),
    option(
      "--ignore <addresses>",
      "addresses that discovery names, but at which no instance will answer",
    ),
    option(
      "--expect <count>",
      "how many instances must meet to found a group (default: 3; 1 with local)",
    ).argParser(integer(1, 50)),
    option("--no-may-found", "only join a group, and never found one"),
    option("--zone <name>", "the zone of this instance: voters are spread over zones"),
    option(
      "--host <name>",
      "the machine of this instance: voters are spread over machines (default: this machine's name)",
    ),
    option(
      "--data-dir-lasts",
      "promise that this instance returns with its data, so it stays a voter unless another can take over",
    ),
    option(
      "--on-loss <choice>",
      "when a majority is gone: stop until it is back, or accept a loss of writes and continue, with auto " +
        "only if the backup target shows that it has stopped (default: stop)",
    ).choices(["stop", "auto", "continue"]),
    option(
      "--loss-wait-ms <ms>",
      "how long to wait for a lost majority before continuing: longer than any lease (default: 60000)",
    ).argParser(integer(5000, 2 ** 31)),
    option(
      "--backup <target>",
      "a shared directory or s3://BUCKET/PREFIX: save the state there, and found the group from it",
    ),
    option(
      "--backup-interval-ms <ms>",
      "how often to save a backup, if the state has changed (default: 60000)",
    ).argParser(integer(1000, 2 ** 31)),
    option(
      "--leave-wait-ms <ms>",
      "how long a voter that shuts down waits for a replacement (default: 25000)",
    ).argParser(integer(1000, 2 ** 31)),
    option(
      "--no-leaves-at-signal",
      "at a signal, finish the requests of clients first, and then leave",
    ),
  ];
}

/**
 * What the parsed `command` and the variables say about a group that forms itself; undefined for a fixed
 * member, which reads only the secret. A flag takes precedence over its variable. Fills in the other options
 * of an instance, and ends with a usage error if some are missing or do not go together.
 */
export function settleOptions(command: Command): DiscoverOptions | undefined {
  const given = (flags: readonly string[]): string | undefined =>
    flags.find((flag) => isGiven(command, attributeOf(flag)));
  const fixed = given(fixedFlags);
  if (
    given(["--discover"]) === undefined &&
    (fixed !== undefined || variable("DISCOVER") === undefined)
  ) {
    requireFixed(command);
    const stray = given(discoverFlags().map(({ long = "" }) => long));
    if (stray !== undefined) command.error(`error: ${stray} needs --discover`);
    if (variable("BACKUP") !== undefined) throw noBackups("QUORATE_BACKUP");
    warnOfVariablesBesideFlags("a server with --id", command);
    return undefined;
  }
  if (fixed !== undefined) {
    command.error(`error: ${fixed} is for fixed members, and cannot be used with --discover`);
  }
  warnOfUnusedVariables(
    "a server that discovers its group",
    "Such settings are for fixed members",
    (name) => !["CLUSTER", "ID", "JOIN"].includes(name),
  );
  for (const flag of sharedFlags) fillIn(command, flag);
  const options = discoverOptionsIn((name) => valueOf(command, name));
  if (options?.discover === "local" && valueOf(command, "DATA_DIR") === undefined) {
    checkLocalOffPlatform(process.env);
  }
  return options;
}

/**
 * Warns that `subject` ignores the variables that are set, except those of the secret, and those whose flags
 * `command` was given.
 */
export function warnOfVariablesBesideFlags(subject: string, command: Command): void {
  warnOfUnusedVariables(
    subject,
    "It takes such settings from flags only",
    (name) =>
      name.startsWith("SECRET") ||
      isGiven(command, attributeOf(name.toLowerCase().replaceAll("_", "-"))),
  );
}

function requireFixed(command: Command): void {
  for (const flag of ["--id", "--cluster", "--http", "--data-dir"]) {
    if (isGiven(command, attributeOf(flag))) continue;
    const other = flag === "--id" ? ", nor --discover" : "";
    command.error(
      `error: required option '${optionOf(command, flag)?.flags ?? flag}' not specified${other}`,
    );
  }
}

/** Gives `flag` the value of its variable, or its default, unless it has one of its own. */
function fillIn(command: Command, flag: string): void {
  const attribute = attributeOf(flag);
  const name = flag.slice(2).replaceAll("-", "_").toUpperCase();
  const text = variable(name) ?? new Map(Object.entries(defaults)).get(flag);
  const option = optionOf(command, flag);
  if (text === undefined || option === undefined || isGiven(command, attribute)) return;
  try {
    const value = option.required
      ? (option.parseArg?.<unknown>(text, undefined) ?? text)
      : booleanOf(text) === true;
    command.setOptionValueWithSource(attribute, value, "env");
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new CommandError(`QUORATE_${name} is invalid: ${error.message}`);
  }
}

/** The flag of the same name as a variable, in the form that this would have; or else the variable. */
function valueOf(command: Command, name: string): string | undefined {
  // A secret is no option itself, since every user of the machine could read it.
  if (name === "SECRET" && isGiven(command, "secretFile")) return undefined;
  const attribute = attributeOf(name.toLowerCase().replaceAll("_", "-"));
  if (!isGiven(command, attribute)) return variable(name);
  const value: unknown = command.getOptionValue(attribute);
  return String(typeof value === "boolean" ? Number(value) : value);
}

function isGiven(command: Command, attribute: string): boolean {
  return command.getOptionValueSource(attribute) === "cli";
}

function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long }) => long === flag);
}

/** `dataDir` for `--data-dir`, and `mayFound` for `--no-may-found`. */
function attributeOf(flag: string): string {
  return flag
    .replace(/^--(no-)?/, "")
    .replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
}
