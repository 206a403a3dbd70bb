import type { Socket } from "node:net";
import { ApiError } from "@quorate/client";
import { shortened } from "@quorate/core";
import { isAtLoopback, siteNameIn } from "@quorate/node";

/** The last `host` that has named no website. Most requests have the same, and the check takes long. */
let harmlessHost = "";

/**
 * Throws `forbidden` for a request to this very machine under a name that may be a website's. A request whose
 * `socket` cannot be seen may be one. The message begins with `subject`.
 */
export function checkHost(
  host: string,
  socket: Pick<Socket, "localAddress"> | undefined,
  subject: string,
): void {
  if (host === harmlessHost) return;
  const name = siteNameIn(host);
  if (name === undefined) harmlessHost = host;
  if (name === undefined || (socket !== undefined && !isAtLoopback(socket))) return;
  const rule = `must be addressed as localhost or by its IP address, not as ${shortened(name)}`;
  throw new ApiError("forbidden", `${subject} ${rule}`);
}
