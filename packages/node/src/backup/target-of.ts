import { resolve } from "node:path";
import { RaftError, shown } from "@quorate/core";
import { type BackupTarget, isBackupTarget } from "@quorate/forming";
import { DirectoryTarget } from "./directory.ts";
import { currentProxies, type Proxies } from "./proxies.ts";
import { loadS3Library } from "./s3-library.ts";
import { parseS3Place, S3Target } from "./s3.ts";

/**
 * Returns the target that the option `backup` describes, without using it. `programPath` is the application's
 * main file, beside which the client for S3 is looked for. That takes a while to load, so it is loaded now,
 * while no group depends on this thread. `proxies` are the application's, if it runs on another thread.
 * Throws `invalid_options`.
 */
export function backupTargetOf(
  backup: unknown,
  programPath: string | undefined = process.argv[1],
  proxies?: Proxies,
): BackupTarget | undefined {
  if (backup === undefined || isBackupTarget(backup)) return backup;
  if (typeof backup !== "string" || backup === "") {
    throw refusal(`or an object with list, read, create and remove: got ${shown(backup)}`);
  }
  // A drive of Windows has only one letter.
  const [, scheme] = /^([a-z][a-z\d+]+):/i.exec(backup) ?? [];
  if (scheme === undefined) return new DirectoryTarget(resolve(backup));
  if (scheme.toLowerCase() !== "s3") throw refusal(`or an object: ${scheme}: is not supported`);
  return new S3Target(
    parseS3Place(backup),
    loadS3Library(programPath),
    proxies ?? currentProxies(),
  );
}

/** Returns all that is known to decide where the option `backup` leads. Nothing is known of an object. */
export function backupSettingOf(backup: unknown): string | undefined {
  if (typeof backup !== "string") return undefined;
  if (!/^s3:/i.test(backup)) return backup;
  return `${backup} ${process.env["AWS_ENDPOINT_URL_S3"] ?? process.env["AWS_ENDPOINT_URL"] ?? ""}`;
}

function refusal(rest: string): RaftError {
  return new RaftError(
    "invalid_options",
    `backup must be a directory, s3://bucket/prefix, ${rest}`,
  );
}
