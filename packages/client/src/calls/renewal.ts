import { statSync } from "node:fs";
import { ignoreError } from "@quorate/core";
import type { ClientCredentials } from "./credentials.ts";

/** The key of the function that returns the present credentials. Options that are spread keep it. */
const presentKey: unique symbol = Symbol("present credentials");
/** For how long files that cannot be used are left alone unless they change, in milliseconds. */
const retryMs = 1000;

/**
 * Returns the credentials that `read` takes from the files at `paths`, and throws its errors. A client with
 * them reads the files again when they have changed. While they are unusable, as between the replacement of a
 * certificate and that of its key, it keeps the last good ones.
 */
export function followingFiles(
  paths: readonly (string | undefined)[],
  read: () => ClientCredentials,
): ClientCredentials {
  const files = paths.filter((path) => path !== undefined);
  let seen = versionOf(files);
  let credentials = read();
  let retryAt = Infinity;
  const present = (): ClientCredentials => {
    const version = versionOf(files);
    const isDue = version !== seen || performance.now() >= retryAt;
    if (version === undefined || !isDue) return credentials;
    try {
      [seen, retryAt] = [version, Infinity];
      credentials = read();
    } catch (error) {
      ignoreError(error);
      retryAt = performance.now() + retryMs;
    }
    return credentials;
  };
  return files.length === 0 ? credentials : { ...credentials, ...{ [presentKey]: present } };
}

/** What changes when one of `files` does. Undefined if one is missing, or is a pipe, which is read only once. */
function versionOf(files: readonly string[]): string | undefined {
  try {
    const all = files.map((file) => statSync(file));
    if (!all.every((stats) => stats.isFile())) return undefined;
    return all.map(({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`).join();
  } catch (error) {
    ignoreError(error);
    return undefined;
  }
}

/** The credentials to use now: `given`, unless they have come from files that have changed. */
export function presentOf(
  given: ClientCredentials & { readonly [presentKey]?: () => ClientCredentials },
): ClientCredentials {
  return given[presentKey]?.() ?? given;
}
