// A real S3 server for the long tests, and the client that talks to it. Both are installed when they are
// first needed, and kept until the next `npm ci`.
import { randomBytes } from "node:crypto";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import type { ProcessGroup } from "./group.ts";
import { type CondaPackage, condaProgram, npmPackages } from "./installed.ts";

/** The server that stands in for S3. */
export const minio: CondaPackage = {
  name: "minio-server",
  version: "2025.01.20.14.49.07",
  program: "minio",
  variable: "MINIO_BIN",
};
/** The version of the client that the tests use, and that users are told to install. */
export const clientVersion = "3.1204.0";

/** A running MinIO with one empty bucket. */
export interface Minio {
  readonly bucket: string;
  /** With these variables, and no others of AWS, a client uses this server and looks for nothing else. */
  readonly variables: Readonly<Record<string, string>>;
}

/** Starts MinIO on the loopback interface, on a port that the system picks. */
export async function startMinio(processes: ProcessGroup): Promise<Minio> {
  const program = await condaProgram(minio);
  const [home, bucket] = [processes.directory(), "backups"];
  const [user, password] = [randomBytes(8).toString("hex"), randomBytes(16).toString("hex")];
  mkdirSync(join(home, "data", bucket), { recursive: true });
  const server = processes.start(
    program,
    ["server", "--address", "127.0.0.1:0", join(home, "data")],
    {
      inherits: (name) => name === "PATH",
      env: { HOME: home, ...minioVariables(user, password) },
    },
  );
  const endpoint = await server.printed(/^API: (http:\/\/127\.0\.0\.1:\d+)\s/m, 120_000);
  return { bucket, variables: confinedTo(endpoint, home, user, password) };
}

/** Returns the variables with which MinIO has this user, and does not call its makers. */
export function minioVariables(user: string, password: string): Record<string, string> {
  return {
    MINIO_ROOT_USER: user,
    MINIO_ROOT_PASSWORD: password,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
    MINIO_CALLHOME_ENABLE: "off",
  };
}

/** Returns the variables with which a client uses only `endpoint`, and reads no files outside `home`. */
export function confinedTo(
  endpoint: string,
  home: string,
  user = "nobody",
  password = "nothing",
): Minio["variables"] {
  return {
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_ACCESS_KEY_ID: user,
    AWS_SECRET_ACCESS_KEY: password,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: join(home, "no-config"),
    AWS_SHARED_CREDENTIALS_FILE: join(home, "no-credentials"),
  };
}

/** Resolves with a directory whose `node_modules` has `@aws-sdk/client-s3`. */
export function installedClient(): Promise<string> {
  return clientOf(clientVersion);
}

/** The same for the oldest client that is supported, with the dependencies that it had at its release. */
export function oldestClient(): Promise<string> {
  return clientOf("3.729.0", "--before=2025-01-17");
}

async function clientOf(version: string, ...flags: readonly string[]): Promise<string> {
  return dirname(await npmPackages(`@aws-sdk/client-s3@${version}`, ...flags));
}
