import { readFileSync } from "node:fs";
import { ApiError, type ClientCredentials, type ClientUser } from "@quorate/client";
import {
  checkToken,
  followingFiles,
  loginHeader,
  UsableTls,
  userIn,
} from "@quorate/client/internal";
import { decodeText, messageOf, shortened } from "@quorate/core";
import { parseTokens, strongestOf } from "@quorate/server/internal";
import { type Command, Option } from "commander";
import { CommandError } from "./exit-status.ts";

/** The credentials of a command, and whom it trusts. All but the user are files. */
export interface CredentialSettings {
  /** The certificate authorities to trust for `https` endpoints. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** The first of its tokens that allow the most is used. */
  readonly tokenFile?: string | undefined;
  /** `NAME` or `NAME:PASSWORD`. */
  readonly user?: string;
}

/**
 * Adds the options for a client's credentials. A token itself is not an option, since every user of the
 * machine could read it.
 */
export function addCredentials(command: Command): Command {
  return command
    .addOption(
      new Option("--ca <file>", "certificate authorities to trust, as PEM").env("QUORATE_CA"),
    )
    .addOption(new Option("--cert <file>", "the client certificate to present").env("QUORATE_CERT"))
    .addOption(new Option("--key <file>", "the private key for --cert").env("QUORATE_KEY"))
    .addOption(
      new Option(
        "--token-file <file>",
        "file with the bearer token to send; or set QUORATE_TOKEN",
      ).env("QUORATE_TOKEN_FILE"),
    )
    .addOption(
      new Option("--user <name[:password]>", "log in; the password may be in QUORATE_PASSWORD").env(
        "QUORATE_USER",
      ),
    );
}

/**
 * Reads the files that the settings name, which a client then follows. A token file takes precedence over
 * `QUORATE_TOKEN`. Throws `CommandError` or `invalid_options`.
 */
export function readCredentials(settings: CredentialSettings): ClientCredentials {
  const { ca, cert, key, tokenFile } = settings;
  return followingFiles([ca, cert, key, tokenFile], () => credentialsOf(settings));
}

function credentialsOf(settings: CredentialSettings): ClientCredentials {
  const { ca, cert, key, tokenFile } = settings;
  if ((cert === undefined) !== (key === undefined)) {
    throw new CommandError(
      "--cert and --key, or QUORATE_CERT and QUORATE_KEY, must be given together",
    );
  }
  const token =
    tokenFile === undefined ? process.env["QUORATE_TOKEN"]?.trim() : firstToken(tokenFile);
  try {
    checkToken(token);
    const user = userOf(settings.user ?? process.env["QUORATE_USER"]);
    if (user !== undefined) loginHeader(user);
    const tls = new UsableTls(
      { ca: read(ca), cert: read(cert), key: read(key) },
      { ca, cert, key },
    );
    return { token: token || undefined, user, tls };
  } catch (error) {
    if (error instanceof ApiError) throw new CommandError(error.message);
    throw error;
  }
}

function userOf(text = ""): ClientUser | undefined {
  if (text === "") return undefined;
  const user = userIn(text, process.env["QUORATE_PASSWORD"]);
  if (user !== undefined) return user;
  throw new CommandError(`the user ${shortened(text)} needs a password: set QUORATE_PASSWORD`);
}

/** The first token of a file among those that allow the most. */
function firstToken(path: string): string | undefined {
  return strongestOf(parseTokens(decodeText(read(path) ?? Buffer.of()), path))?.text;
}

function read(path: string | undefined): Buffer | undefined {
  if (path === undefined) return undefined;
  try {
    return readFileSync(path);
  } catch (error) {
    throw new CommandError(`cannot read ${path}: ${messageOf(error)}`);
  }
}
