import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { extname } from "node:path";
import { ApiError } from "@quorate/client";
import { ignoreError, shortened } from "@quorate/core";
import type { WholeAnswer } from "./answer.ts";
import { encoded, type Encoding, encodingFor } from "../page/encoding.ts";
import type { PageFiles } from "../page/files.ts";

/** What the page and its worker may do. index.html says the same, except what only a header can. */
const policy =
  "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; img-src 'self'; " +
  "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const contentTypes: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** A file in one encoding. */
interface Variant {
  readonly body: Uint8Array;
  readonly etag: string;
}

/** Answers requests for the files of the dashboard. They are loaded when the first one is asked for. */
export class HttpPage {
  readonly #load: () => Promise<PageFiles>;
  #files: Promise<PageFiles> | undefined;
  readonly #variants = new Map<string, Promise<Variant>>();
  /** Files are compressed one after another: the log is synced by the same few threads. */
  #compressing: Promise<unknown> = Promise.resolve();

  constructor(load: () => Promise<PageFiles>) {
    this.#load = load;
  }

  /**
   * The answer with `file`, a path from the page. Rejects with `unknown_path` if there is no such file. If
   * the page's address has no final slash, `folder` is its last segment.
   */
  async answer(
    request: Pick<IncomingMessage, "headers">,
    file: string,
    folder = "",
  ): Promise<WholeAnswer> {
    this.#files ??= this.#load().catch((error: unknown) => {
      // The process may only have been out of file descriptors.
      this.#files = undefined;
      throw error;
    });
    const bytes = (await this.#files).get(file);
    if (bytes === undefined) {
      throw new ApiError("unknown_path", `nothing is served at /${shortened(file)}`);
    }
    const encoding = folder === "" ? encodingFor(request.headers["accept-encoding"]) : "identity";
    const { body, etag } =
      folder === "" ? await this.#variant(file, bytes, encoding) : tagged(below(folder, bytes));
    const known = request.headers["if-none-match"] ?? "";
    return {
      status: known === "*" || known.includes(etag) ? 304 : 200,
      index: undefined,
      headers: {
        etag,
        "cache-control": "no-cache",
        vary: "accept-encoding",
        "content-security-policy": policy,
        ...(encoding === "identity" ? {} : { "content-encoding": encoding }),
      },
      contentType: contentTypes[extname(file)] ?? "application/octet-stream",
      body,
    };
  }

  #variant(file: string, bytes: Uint8Array, encoding: Encoding): Promise<Variant> {
    const key = `${encoding} ${file}`;
    let variant = this.#variants.get(key);
    if (variant === undefined) {
      variant = this.#compressing.then(async () => tagged(await encoded(bytes, encoding)));
      this.#variants.set(key, variant);
      this.#compressing = variant.catch((error: unknown) => {
        ignoreError(error);
        this.#variants.delete(key);
      });
    }
    return variant;
  }
}

function tagged(body: Uint8Array): Variant {
  const hash = createHash("sha256").update(body).digest("base64url");
  return { body, etag: `"${hash.slice(0, 22)}"` };
}

/** The page with its files in `folder`. A redirect would go round in circles where slashes are removed. */
function below(folder: string, html: Uint8Array): Uint8Array {
  const safe = folder.replace(/[^\w%.~-]/g, (character) => `&#${character.charCodeAt(0)};`);
  return Buffer.from(Buffer.from(html).toString().replaceAll('="./', `="./${safe}/`));
}
