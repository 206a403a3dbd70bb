import { asError, messageOf, punctuated, RaftError, shown } from "@quorate/core";
import type { BackupTarget } from "@quorate/forming";
import { type RetryPolicy, Scope } from "@quorate/runtime";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { booleanOf, environmentVariable } from "../system/variables.ts";
import { PileSearch } from "./piles.ts";
import { agentsFor, type Proxies } from "./proxies.ts";
import type { S3Client, S3Library } from "./s3-library.ts";
import { Transfer } from "./s3-transfer.ts";

/** Where in S3 the files are. `prefix` is empty, or ends with a slash. */
export interface S3Place {
  readonly bucket: string;
  readonly prefix: string;
}

type Listed = { name: string; bytes: number }[];

/** Sends a request through `client`, and reads all of the answer. */
type Request<Answer> = (client: S3Client, transfer: Transfer) => Promise<Answer>;

/** A file up to this many bytes is sent from memory, so that the client can repeat the request. */
const bufferedBytesMax = 1024 * 1024;
/** How many pages of a thousand names are listed at most. */
const pageCountMax = 100;
/** How long a connection may take, and how long one may be silent, in milliseconds. */
const connectMs = 5000;
const silenceMs = 30_000;

/**
 * S3 answers so if another request has touched the name meanwhile. Nothing was written, and the name may well
 * be free, since the other request may have failed or deleted. Only a repetition can tell.
 */
const conflict = "ConditionalRequestConflict";
const conflictPolicy: RetryPolicy = {
  shouldRetry: (error, failureCount) => asError(error).name === conflict && failureCount < 5,
  firstMs: 25,
  longestMs: 200,
};

const credentials = "Give this process valid credentials, as for any other client of S3";
const ofProxy =
  "If the proxy of this process cannot reach the bucket, add the bucket's host to NO_PROXY";
const remedies: Readonly<Record<string, string>> = {
  NoSuchBucket: "Create the bucket",
  AccessDenied: "Allow s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject",
  CredentialsProviderError: credentials,
  InvalidAccessKeyId: credentials,
  SignatureDoesNotMatch: credentials,
  ExpiredToken: credentials,
  InvalidToken: credentials,
  InvalidTokenId: credentials,
  Unauthorized: credentials,
  [conflict]: "If this lasts, see whether another program writes to this prefix",
  NotImplemented: "Use a service that has conditional writes (If-None-Match)",
};

/** What a service says if it wants the bucket in the name of the host, and if it wants a checksum. */
const wantsHostStyle = /virtual.?(host|style)|path.?style|SecondLevelDomain/i;
const wantsChecksum = /Content-?MD5|x-amz-checksum/i;

/** Parses `s3://bucket/prefix`. Throws `invalid_options`. */
export function parseS3Place(url: string): S3Place {
  const [, bucket, path = ""] = /^s3:\/\/([\w.-]{3,255})(?:\/([^?#]*))?$/i.exec(url) ?? [];
  if (bucket === undefined) {
    // The text may have a password, which belongs in no log.
    const got = /[@?#]/.test(url)
      ? "one with credentials or a query, which belong in variables"
      : shown(url);
    throw new RaftError(
      "invalid_options",
      `backup must be a URL like s3://bucket/prefix: got ${got}`,
    );
  }
  const folders = path.split("/").filter((folder) => folder !== "");
  return { bucket, prefix: folders.map((folder) => `${folder}/`).join("") };
}

/** A prefix in a bucket as a backup target. The client finds its credentials, region and endpoint itself. */
export class S3Target implements BackupTarget {
  readonly #place: S3Place;
  readonly #library: S3Library;
  readonly #hasProxy: boolean;
  readonly #endpoint = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]
    .map(environmentVariable)
    .find(Boolean);
  readonly #piles = new PileSearch(async (name, MaxKeys) => {
    const { files } = await this.#page({ MaxKeys, StartAfter: this.#place.prefix + name });
    return files.map((file) => file.name);
  });
  readonly #clock = new UnfakedClock();
  #client: S3Client;
  /** Whether the bucket is named in the path. Undefined until the user or the service has said so. */
  #isPathStyle = chosenPathStyle();
  /** Whether the bucket has asked for checksums, as one with Object Lock does. Some services refuse them. */
  #needsChecksums = false;

  constructor(place: S3Place, library: S3Library, proxies: Proxies = {}) {
    this.#place = place;
    this.#library = library;
    this.#hasProxy = Object.keys(proxies).length > 0;
    this.#client = this.#newClient({
      connectionTimeout: connectMs,
      socketTimeout: silenceMs,
      ...agentsFor(proxies, silenceMs),
    });
  }

  list(): Promise<Listed> {
    return this.#call(async () => {
      const all: Listed = [];
      let from = {};
      for (let count = 0; count < pageCountMax; count++) {
        const { files, next } = await this.#page(from);
        all.push(...files);
        if (!next) return all;
        const after = await this.#piles.skip(files.map(({ name }) => name));
        from =
          after === undefined
            ? { ContinuationToken: next }
            : { StartAfter: this.#place.prefix + after };
      }
      throw new Error(
        `it has more than ${all.length} files. Move away those that are neither backups nor claims`,
      );
    });
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return this.#call(async () => {
      const Range = `bytes=${offset}-${offset + length - 1}`;
      return this.#send(async (client, { options }) => {
        const { Body } = await client.getObject({ Range, ...this.#keyOf(name) }, options);
        return Body.transformToByteArray();
      });
    });
  }

  create(name: string, chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<boolean> {
    return this.#call(async () => {
      const whole = bytes <= bufferedBytesMax ? await joined(chunks) : undefined;
      const request = { ContentLength: bytes, IfNoneMatch: "*", ...this.#keyOf(name) };
      const put: Request<unknown> = (client, transfer) => {
        const Body = whole ?? transfer.streamOf(chunks);
        const checksum = this.#needsChecksums && { ChecksumAlgorithm: "CRC32" };
        return client.putObject({ Body, ...request, ...checksum }, transfer.options);
      };
      try {
        // A stream can be sent only once. If that fails, the caller saves the backup again.
        if (whole === undefined) await this.#send(put, false);
        else await new Scope(this.#clock).retry(() => this.#send(put), conflictPolicy);
        return true;
      } catch (error) {
        if (asError(error).name === "PreconditionFailed") return false;
        throw error;
      }
    });
  }

  remove(name: string): Promise<void> {
    const remove: Request<unknown> = (client, { options }) =>
      client.deleteObject(this.#keyOf(name), options);
    return this.#call(async () => void (await this.#sendOnce(remove)));
  }

  #newClient(requestHandler: unknown): S3Client {
    const endpoint = this.#endpoint;
    const hasRegion = ["AWS_REGION", "AWS_PROFILE"].some(environmentVariable);
    // Other services often have no name for each bucket and no regions, and lack Amazon's checksums.
    const isPathUsual = endpoint !== undefined && !/\.(tigris|storage)\.dev\/?$/.test(endpoint);
    return new this.#library.S3({
      forcePathStyle: this.#isPathStyle ?? isPathUsual,
      ...(endpoint !== undefined && !hasRegion && { region: "us-east-1" }),
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      // Otherwise the package reads a file with keys only once in a process.
      ignoreCache: true,
      requestHandler,
      // The client would print a warning for each upload that fails.
      logger: { debug() {}, info() {}, warn() {}, error() {} },
    });
  }

  async #page(from: object): Promise<{ files: Listed; next: string | undefined }> {
    const { bucket: Bucket, prefix: Prefix } = this.#place;
    const request = { Bucket, Prefix, Delimiter: "/", ...from };
    const page = await this.#send((client, { options }) => client.listObjectsV2(request, options));
    const { Contents = [], IsTruncated, NextContinuationToken: next } = page;
    // The client takes any answer with status 200 for a listing, even one without a body.
    if (!next && IsTruncated !== false) throw incomplete();
    // Some services give no size for the empty object that marks a folder.
    const files = Contents.map(({ Key, Size = Key?.endsWith("/") === true ? 0 : undefined }) => {
      if (Key === undefined || Size === undefined) throw incomplete();
      return { name: Key.slice(Prefix.length), bytes: Size };
    });
    return { files, next };
  }

  /** Sends a request, and repeats it once if its refusal has shown what to change. */
  async #send<Answer>(request: Request<Answer>, mayRepeat = true): Promise<Answer> {
    try {
      return await this.#sendOnce(request);
    } catch (error) {
      if (!this.#adapt(asError(error)) || !mayRepeat) throw error;
      return this.#send(request, false);
    }
  }

  #sendOnce<Answer>(request: Request<Answer>): Promise<Answer> {
    const transfer = new Transfer(this.#clock);
    return transfer.wait(request(this.#client, transfer));
  }

  /** Returns whether the next request may fare better than one that has failed with this error. */
  #adapt({ name, message }: Error): boolean {
    // The message may quote names that the user has chosen, in a path or in an ARN.
    const text = `${name} ${message}`.replaceAll(/\S*[:/]\S+/g, "");
    if (wantsChecksum.test(text)) return (this.#needsChecksums = true);
    // The other style is never just tried: a service without it would ignore the name of the bucket.
    if (wantsHostStyle.test(text)) this.#isPathStyle ??= false;
    else if (remedies[name] !== credentials && name !== "AccessDenied") return false;
    // A client keeps its keys for ever if they state no expiry, so only a new one finds renewed keys.
    this.#client = this.#newClient(this.#client.config.requestHandler);
    return true;
  }

  #keyOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#place.bucket, Key: this.#place.prefix + name };
  }

  async #call<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (cause) {
      const { bucket, prefix } = this.#place;
      const { name: kind } = asError(cause);
      const told = (messageOf(cause) || kind).replaceAll(/\s+/g, " ").replace(/\.$/, "");
      // Some versions of Node.js quote the URL of a proxy with its password.
      const message = told.replaceAll(/\/\/[^\s/]*@/g, "//");
      const remedy =
        message === "Region is missing"
          ? "Set AWS_REGION"
          : (remedies[kind] ?? (this.#hasProxy ? ofProxy : undefined));
      const reason = `s3://${bucket}/${prefix}: ${remedy ? `${punctuated(message)} ${remedy}` : message}`;
      throw new RaftError("storage_failed", reason, message === told ? { cause } : {});
    }
  }
}

/** Returns what `QUORATE_BACKUP_PATH_STYLE` says, if it is set. Throws `invalid_options`. */
function chosenPathStyle(): boolean | undefined {
  const text = environmentVariable("QUORATE_BACKUP_PATH_STYLE")?.trim();
  if (!text || booleanOf(text) !== undefined) return booleanOf(text);
  const reason = `QUORATE_BACKUP_PATH_STYLE must be 1, 0, true or false: got ${shown(text)}`;
  throw new RaftError("invalid_options", reason);
}

function incomplete(): Error {
  return new Error(
    "its listing is incomplete. If this lasts, check that the endpoint is a service with S3's ListObjectsV2",
  );
}

async function joined(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  return Buffer.concat(await Array.fromAsync(chunks));
}
