import { type Signal, signal as signalOf } from "@preact/signals";
import type { HostsUpdate } from "@quorate/host";
import type { GroupUpdate } from "@quorate/runtime";
import { useState } from "preact/hooks";
import { type CallError, isDenial } from "./calls/call.ts";
import { trusted } from "./calls/decode.ts";
import { writable } from "./calls/rights.ts";
import { eventsAt, keepTrying } from "./calls/stream.ts";
import { checkCount, leave, login, noteViewer, token } from "./calls/token.ts";
import { useWhileVisible } from "./calls/visible.ts";
import { type GroupHistory, withUpdate } from "./history.ts";

/** What the page knows of the group of the node that serves it. */
export interface Source {
  /** Undefined before the first update, and while access is denied. */
  readonly history?: GroupHistory | undefined;
  /** In place of that, if a host serves the page, and no group was asked for. */
  readonly hosts?: HostsUpdate | undefined;
  /** Whether the application that serves the page is a client of the group. */
  readonly isOfClient?: boolean | undefined;
  /** Why no updates come, which makes the others old. */
  readonly error?: CallError | undefined;
}

/** A node sends an update every second. After this many milliseconds without one, it counts as gone. */
const silenceMs = 5000;

/** Whether a host has turned out to serve the page. It has many groups, and no store. */
export const isOfHosts: Signal<boolean> = signalOf(false);

/** False once the group has turned out to run a state machine of the application's own. */
export const hasStore: Signal<boolean> = signalOf(true);

/** Follows the group while the tab can be seen; or, on a host, all hosts or the group `name`. */
export function useSource(name: string | undefined): Source {
  const path = name === undefined ? "v1/group" : `v1/group?name=${encodeURIComponent(name)}`;
  const [source, setSource] = useState<Source>({});
  useWhileVisible(
    (signal) =>
      keepTrying(
        async (onWorking) => {
          let updateCount = 0;
          const sent = login.peek();
          for await (const each of eventsAt(path, signal, silenceMs)) {
            // The stream of another login is about to be replaced.
            if (sent !== login.peek()) continue;
            const { event, data, isReadOnly, isOfClient } = each;
            if (event === "hosts") setSource({ hosts: trusted<HostsUpdate>(data) });
            else if (event === "group") {
              const told = trusted<GroupUpdate>(data);
              const update = isReadOnly ? { ...told, mayWrite: false } : told;
              const user = told.login === undefined ? "" : told.login.user;
              if (user === undefined && sent !== undefined) leave("login");
              noteViewer(user);
              writable.value = told.login?.writable;
              hasStore.value = told.hasStore !== false;
              const isFirst = updateCount++ === 0;
              setSource(({ history }) => ({
                history: withUpdate(history, update, isFirst),
                isOfClient,
              }));
            } else continue;
            isOfHosts.value = event === "hosts" || name !== undefined;
            onWorking();
          }
        },
        (error) => {
          // Neither leaves a store to browse, and no update may ever tell so.
          if (error.code === "not_found" && name !== undefined) isOfHosts.value = true;
          if (error.code === "removed") hasStore.value = false;
          if (isDenial(error)) noteViewer(undefined);
          setSource((before) => (isDenial(error) ? { error } : { ...before, error }));
        },
        signal,
      ),
    [token.value, login.value, checkCount.value],
  );
  return source;
}
