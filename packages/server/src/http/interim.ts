import type { ServerResponse } from "node:http";
import { interimHeader } from "@quorate/client/internal";

/** A client waits a ninth longer than the timeout that it sends. An interim response is due halfway. */
const dueFactor = 1.05;
const pauseMsMin = 100;

/**
 * Tells the client, until the returned timer is cleared, that its call goes on past `timeoutMs`. A leader
 * extends a change of members while a learner restores. Only a client that has asked is told, since some
 * take an interim response for the final one.
 */
export function startInterim(
  response: ServerResponse,
  timeoutMs: number | undefined,
): NodeJS.Timeout | undefined {
  if (timeoutMs === undefined || response.req.headers[interimHeader] !== "true") return undefined;
  // HTTP/1.0, which proxies may speak, has no interim responses.
  if (response.req.httpVersion === "1.0") return undefined;
  return setInterval(() => response.writeProcessing(), Math.max(pauseMsMin, timeoutMs * dueFactor));
}
