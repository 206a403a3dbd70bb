import { Readable } from "node:stream";
import { ApiError } from "@quorate/client";
import {
  apiErrorOf,
  endEvent,
  eventStreamType,
  type Relay,
  splitTarget,
} from "@quorate/client/internal";
import type { Host } from "@quorate/host";
import { GuestClock, type Warn } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import { GroupPoller } from "../hosts/group.ts";
import { HostPoller, times } from "../hosts/poller.ts";

/** How many streams may be open, as on a node. */
const viewerCountMax = 128;

/** Serves `GET /v1/group` and nothing else: events about all hosts, or with `?name=` about one group. */
export function relayToHost(host: Host, warn: Warn): Relay {
  const all = new HostPoller(host);
  let viewerCount = 0;
  return async (request) => {
    const { path, query } = splitTarget(request.path);
    if (path !== "/v1/group") throw new ApiError("not_implemented", "a host has no store");
    if (viewerCount >= viewerCountMax) {
      throw new ApiError("busy", `this host serves ${viewerCountMax} views: close some`);
    }
    const name = new URLSearchParams(query).get("name");
    const poller = name === null ? all : new GroupPoller(host, name);
    const next = async (): Promise<string> => {
      if (!host.inspector.isReady(true)) throw endOf(host);
      const data = JSON.stringify(await poller.update());
      return `event: ${name === null ? "hosts" : "group"}\ndata: ${data}\n\n`;
    };
    viewerCount += 1;
    try {
      const body = Readable.from(eventsOf(await next(), next, warn), { objectMode: false });
      body.once("close", () => (viewerCount -= 1));
      return { status: 200, contentType: eventStreamType, body };
    } catch (error) {
      viewerCount -= 1;
      throw error;
    }
  };
}

/** The error for the viewers of a host that no longer runs. */
function endOf(host: Host): ApiError {
  const removal = host.explain().find(({ code }) => code === "replica_removed");
  if (removal === undefined) return new ApiError("unavailable", "the host has stopped");
  return new ApiError(
    "removed",
    `${removal.message} ${removal.remedy} Open the page of another host.`,
  );
}

/** Nothing is gathered for a viewer who does not read. */
async function* eventsOf(
  first: string,
  next: () => Promise<string>,
  warn: Warn,
): AsyncGenerator<string> {
  const scope = new Scope(new GuestClock());
  yield first;
  try {
    for (;;) {
      await scope.sleep(times.pollMs, { keepAlive: false });
      yield await next();
    }
  } catch (thrown) {
    const error = apiErrorOf(thrown, "read");
    if (error.code === "internal") warn(error.cause);
    yield endEvent(error);
  }
}
