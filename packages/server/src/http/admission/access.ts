import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { ApiError } from "@quorate/client";
import { onlyReads, splitTarget } from "@quorate/client/internal";
import { decodeText, type RaftError } from "@quorate/core";
import { certificateProblem, WatchedFiles } from "@quorate/node";
import { checkHost } from "./host.ts";
import { parseTokens, TokenSet } from "./tokens.ts";

/** What a request must present to be served. */
export interface AccessOptions {
  /** Whether it needs a certificate from an authority that the server trusts. */
  readonly needsCertificate: boolean;
  /** The file with valid tokens; undefined if requests need none. */
  readonly tokenFile: string | undefined;
  /** Called when the tokens have changed; `error` says why the new ones are not used. */
  readonly onTokens: (error?: RaftError) => void;
  readonly checkMs: number | undefined;
}

/**
 * Decides which requests are served. If both a certificate and a token are required, a request needs both.
 */
export class HttpAccess {
  readonly #needsCertificate: boolean;
  readonly #tokens: WatchedFiles<TokenSet> | undefined;

  /** Throws `invalid_options` if the tokens cannot be read. */
  constructor({ needsCertificate, tokenFile, onTokens, checkMs }: AccessOptions) {
    this.#needsCertificate = needsCertificate;
    if (tokenFile === undefined) return;
    this.#tokens = new WatchedFiles({
      paths: [tokenFile],
      parse: ([content]) =>
        new TokenSet(parseTokens(decodeText(content ?? Buffer.of()), tokenFile)),
      onChange: () => onTokens(),
      onFlaw: onTokens,
      checkMs,
    });
  }

  /** Starts to watch the file of tokens. */
  start(): void {
    this.#tokens?.start();
  }

  close(): void {
    this.#tokens?.close();
  }

  /** Throws `unauthenticated` or `forbidden` unless `request` may be served. */
  check(request: IncomingMessage): void {
    const { socket } = request;
    if (this.#needsCertificate && !(socket instanceof TLSSocket && socket.authorized)) {
      const isGiven = socket instanceof TLSSocket && socket.getPeerX509Certificate() !== undefined;
      const reason = isGiven
        ? whyDistrusted(String(socket.authorizationError))
        : "none was presented";
      // Not 401, which asks for a token (RFC 9110, 15.5.2).
      const status = 403;
      throw new ApiError("unauthenticated", `a client certificate is needed: ${reason}`, {
        status,
      });
    }
    if (this.#tokens === undefined) {
      if (socket instanceof TLSSocket) return;
      return checkHost(request.headers.host ?? "", socket, "without tokens, this node");
    }
    const token = tokenOf(request);
    if (token === undefined) throw new ApiError("unauthenticated", "a bearer token is needed");
    const good = this.#tokens.value.find(token);
    if (good === undefined) throw new ApiError("unauthenticated", "unknown token");
    if (good === "metrics" && splitTarget(request.url ?? "").path !== "/metrics") {
      throw new ApiError("forbidden", "the token allows only GET /metrics: use another token");
    }
    if (good !== "everything" && !onlyReads(request)) throw readingOnly();
  }

  /** Whether the sender of `request`, which is being served, may also change something. */
  mayWrite(request: IncomingMessage): boolean {
    if (this.#tokens === undefined) return true;
    return this.#tokens.value.find(tokenOf(request) ?? "") === "everything";
  }
}

/** The refusal of a change to a token that may only read. */
export function readingOnly(): ApiError {
  return new ApiError("forbidden", "the token allows reading only");
}

function tokenOf({ headers }: IncomingMessage): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(headers.authorization ?? "")?.[1];
}

/** Why a client's certificate has failed its check with the error `code` of Node.js. */
function whyDistrusted(code: string): string {
  const ofOtherAuthority =
    "is from an authority that this node does not trust for clients: use another";
  const problem = certificateProblem(code, { name: "It", ofOtherAuthority });
  const refusal = `this node does not accept the one that was presented (${code})`;
  return problem === undefined ? refusal : `${refusal}. ${problem}`;
}
