import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { shortened } from "@quorate/core";
import { isAtLoopback, siteNameIn } from "@quorate/node";

/** The last `host` that has named no website. Most requests have the same, and the check takes long. */
let harmlessHost = "";

/** Throws `forbidden` for a request to this very machine under a name that may be a website's. */
export function checkHost({ headers, socket }: IncomingMessage): void {
  const { host = "" } = headers;
  if (host === harmlessHost) return;
  const name = siteNameIn(host);
  if (name === undefined) harmlessHost = host;
  if (name === undefined || !isAtLoopback(socket)) return;
  throw new ApiError(
    "forbidden",
    "without tokens, this node must be addressed as localhost or by its IP address, " +
      `not as ${shortened(name)}`,
  );
}
