import type { IncomingMessage } from "node:http";
import { isAtLoopback, siteNameIn } from "@quorate/node/clients";
import { ApiError } from "../../api/error.ts";

/** Throws `forbidden` for a request to this very machine under a name that may be a website's. */
export function checkHost({ headers, socket }: IncomingMessage): void {
  const name = isAtLoopback(socket) ? siteNameIn(headers.host ?? "") : undefined;
  if (name === undefined) return;
  throw new ApiError(
    "forbidden",
    `without tokens, this node must be addressed as localhost or by its IP address, not as ${name}`,
  );
}
