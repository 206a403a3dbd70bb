import { Alerts } from "@quorate/runtime";
import type { RefusedClient } from "@quorate/server";
import type { Logger } from "pino";

/** The minimum time between two log lines about the same limit, in milliseconds. */
const quietMs = 60_000;

const options: Readonly<Record<RefusedClient["limit"], string>> = {
  client: "--http-connections-per-client",
  total: "--http-connections",
};

/**
 * A listener that logs connections that were closed because of a limit: the first at once, and then at most
 * one line a minute for each limit, with how many there were since the last. `now` is a monotonic clock, in
 * milliseconds.
 */
export function refusalLogger(
  log: Pick<Logger, "warn">,
  now: () => number = () => performance.now(),
): (refused: RefusedClient) => void {
  const alerts = new Alerts({ windowMs: quietMs }, { now });
  return ({ client, limit }) => {
    // The previous line covered the first note of its window. This line covers the others, and this one.
    const count = alerts.latest(limit)?.noteCount ?? 1;
    if (!alerts.note(limit)) return;
    log.warn(
      { event: "clients-refused", client, option: options[limit], count },
      limit === "client"
        ? "connections closed: one client address has too many"
        : "connections closed: there are too many",
    );
  };
}
