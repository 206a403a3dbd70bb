import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { isAtLoopback, siteNameIn } from "@quorate/node";

/** Throws `forbidden` for a request to this very machine under a name that may be a website's. */
export function checkHost({ headers, socket }: IncomingMessage): void {
  const name = isAtLoopback(socket) ? siteNameIn(headers.host ?? "") : undefined;
  if (name === undefined) return;
  throw new ApiError(
    "forbidden",
    `without tokens, this node must be addressed as localhost or by its IP address, not as ${name}`,
  );
}
