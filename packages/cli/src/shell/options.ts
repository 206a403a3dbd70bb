import { parseEndpoint } from "@quorate/client/internal";
import { messageOf, RaftError } from "@quorate/core";
import { type Command, InvalidArgumentError, Option } from "commander";
import { addCredentials, type CredentialSettings } from "./credentials.ts";
import { clusterHelp, hostStatuses, statuses } from "./general-help.ts";

/** What the options of several commands have in common. */

/** The default port on which node 1 listens for clients. */
export const defaultHttpPort = 8001;

/** The default port on which node 1 listens for peers. */
export const defaultPeerPort = 7001;

/** The default and the maximum timeout of a command, in milliseconds. */
export interface ClientTimeout {
  readonly usual: number;
  readonly most: number;
}

/** The settings of a command that concerns a single node. */
export interface ClientOfOneSettings extends CredentialSettings {
  /** Only one, although the option has the same name as for all commands. */
  readonly endpoints: string;
  readonly timeoutMs: number;
}

/** Adds what all commands that talk to servers have in common. */
export function addClientOptions(
  command: Command,
  timeoutMs: ClientTimeout,
  statusHelp: string = statuses,
): Command {
  const endpoints = new Option("--endpoints <url,...>", "where the nodes serve clients");
  return addEndpoints(addCredentials(command), endpoints)
    .addOption(timeoutOption(timeoutMs))
    .addHelpText("after", `${clusterHelp}\n${statusHelp}`);
}

/**
 * Like `addClientOptions`, for a command that only a host serves. A host is reached through its data directory,
 * so credentials are accepted, but not used.
 */
export function addHostOptions(command: Command, timeoutMs: ClientTimeout): Command {
  for (const option of addCredentials(command).options) option.hideHelp();
  const endpoints = new Option("--endpoints <dir:path>", "the data directory of any running host");
  return addEndpoints(command, endpoints, "QUORATE_DATA_DIR or ./quorate-data")
    .addOption(timeoutOption(timeoutMs))
    .addHelpText("after", hostStatuses);
}

function addEndpoints(command: Command, option: Option, defaultText?: string): Command {
  command.hook("preAction", async () => {
    if (command.getOptionValueSource("endpoints") !== "default") return;
    const { nearbyEndpoints } = await import("./nearby.ts");
    const nearby = await nearbyEndpoints();
    if (nearby.length > 0) command.setOptionValue("endpoints", nearby);
  });
  const ports = [0, 1, 2].map((offset) => `http://127.0.0.1:${defaultHttpPort + offset}`);
  return command.addOption(
    option.argParser(checked(parseEndpoints)).default(ports, defaultText).env("QUORATE_ENDPOINTS"),
  );
}

/**
 * Like `addClientOptions`, for a command that concerns a single node. That has no default port, but with
 * `findsNearby`, it is the one member that runs in an application's data directory.
 */
export function addClientOfOneOptions(
  command: Command,
  timeoutMs: ClientTimeout,
  { findsNearby = false }: { readonly findsNearby?: boolean } = {},
): Command {
  if (findsNearby) command.hook("preAction", () => findOneNearby(command));
  return addCredentials(command)
    .addOption(
      new Option("--endpoints <url>", "where the node to ask serves clients")
        .argParser(checked(parseOneEndpoint))
        .env("QUORATE_ENDPOINTS")
        .makeOptionMandatory(!findsNearby),
    )
    .addOption(timeoutOption(timeoutMs));
}

async function findOneNearby(command: Command): Promise<void> {
  if (command.getOptionValue("endpoints") !== undefined) return;
  const { nearbyEndpoints } = await import("./nearby.ts");
  const nearby = await nearbyEndpoints();
  if (nearby.length !== 1) {
    const problem =
      nearby.length === 0
        ? "no instance runs in QUORATE_DATA_DIR or ./quorate-data"
        : `several members run here (${nearby.join(", ")})`;
    command.error(`error: ${problem}: name a node with --endpoints`);
  }
  command.setOptionValue("endpoints", nearby[0]);
}

/** The option `--timeout-ms`. */
export function timeoutOption({ usual, most }: ClientTimeout): Option {
  return new Option("--timeout-ms <ms>", "how long to keep trying before giving up")
    .argParser(integer(1, most))
    .default(usual);
}

/** Splits a list at its commas. Spaces around the items do not matter, nor does a comma at the end. */
export function splitList(text: string): readonly string[] {
  return text
    .replace(/,\s*$/, "")
    .split(",")
    .map((item) => item.trim());
}

/** Parses a list of URLs, and returns their origins. Throws `invalid_argument`. */
export function parseEndpoints(text: string): readonly string[] {
  return splitList(text).map((endpoint) => parseEndpoint(endpoint).origin);
}

/** Parses a URL, and returns its origin. Throws `invalid_argument`, or `RangeError` for a list of several. */
function parseOneEndpoint(text: string): string {
  const [endpoint, ...others] = parseEndpoints(text);
  if (endpoint !== undefined && others.length === 0) return endpoint;
  throw new RangeError(`must be one URL, not ${others.length + 1}`);
}

/** A parser for an argument or option that turns errors of `parse` into usage errors. */
export function checked<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (error instanceof RaftError) throw new InvalidArgumentError(error.reason);
      throw new InvalidArgumentError(messageOf(error));
    }
  };
}

/** A parser for an integer from `least` to `most`. */
export function integer(least: number, most: number): (text: string) => number {
  return checked((text) => {
    const value = /^\d{1,16}$/.test(text) ? Number(text) : -1;
    if (value >= least && value <= most) return value;
    throw new RangeError(`must be an integer from ${least} to ${most}`);
  });
}
