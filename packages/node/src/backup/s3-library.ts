// The client for S3 is an optional peer dependency. A bundler must not see that it is loaded, or it would
// fail for every application that lacks it.
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { messageOf, punctuated, RaftError } from "@quorate/core";
import { systemCode } from "../system/system-code.ts";
import { unlessRefused } from "../system/unless-refused.ts";

/** The fields of a request or an answer. */
type Fields = Readonly<Record<string, unknown>>;

/** Sends a request, with the options of its transfer. */
type Operation<Answer> = (input: Fields, options: Fields) => Promise<Answer>;

/** What a target uses of the class `S3`. */
export interface S3Client {
  /** The handler owns the connections. */
  readonly config: { readonly requestHandler: unknown };
  readonly listObjectsV2: Operation<{
    readonly Contents?: readonly { readonly Key?: string; readonly Size?: number }[];
    readonly IsTruncated?: boolean;
    readonly NextContinuationToken?: string;
  }>;
  readonly getObject: Operation<{ readonly Body: { transformToByteArray(): Promise<Uint8Array> } }>;
  readonly putObject: Operation<unknown>;
  readonly deleteObject: Operation<unknown>;
}

/** What a target uses of the package. */
export interface S3Library {
  readonly S3: new (options: Fields) => S3Client;
}

const packageName = "@aws-sdk/client-s3";
/** The version that the tests use. */
const testedVersion = "3.1204.0";

/**
 * Loads the package as the program at `programPath` would, or else a module in the current directory. Throws
 * `invalid_options` if it is not installed, or cannot be loaded.
 */
export function loadS3Library(programPath: string | undefined): S3Library {
  const program = programPath && unlessMissing(() => realpathSync(programPath));
  const places = [program, unlessRefused(() => join(process.cwd(), "package.json"))];
  const { createRequire: loaderAt } = process.getBuiltinModule("node:module");
  for (const place of places) {
    if (!place) continue;
    const load = loaderAt(place);
    if (unlessMissing(() => load.resolve(packageName)) === undefined) continue;
    try {
      // oxlint-disable-next-line typescript/no-unsafe-return -- the peer dependency has this shape
      return load(packageName);
    } catch (cause) {
      const [problem = ""] = messageOf(cause).split("\n");
      const reason = `${packageName} cannot be loaded: ${punctuated(problem)} Install it again`;
      throw new RaftError("invalid_options", reason, { cause });
    }
  }
  throw new RaftError(
    "invalid_options",
    `backups to s3:// need the package ${packageName}, which is not installed beside this program or in ` +
      `its directory: run "npm install --save-exact ${packageName}@${testedVersion}"`,
  );
}

function unlessMissing(find: () => string): string | undefined {
  try {
    return find();
  } catch (error) {
    if (systemCode(error) !== "") return undefined;
    throw error;
  }
}
