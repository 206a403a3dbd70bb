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
  const told = { client: { count: 0, at: -quietMs }, total: { count: 0, at: -quietMs } };
  return ({ client, limit }) => {
    const last = told[limit];
    last.count += 1;
    if (now() - last.at < quietMs) return;
    log.warn(
      { event: "clients-refused", client, option: options[limit], count: last.count },
      limit === "client"
        ? "connections closed: one client address has too many"
        : "connections closed: there are too many",
    );
    told[limit] = { count: 0, at: now() };
  };
}
