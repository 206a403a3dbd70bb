import type { GroupUpdate } from "@quorate/runtime";
import { useState } from "preact/hooks";
import type { CallError } from "./calls/call.ts";
import { trusted } from "./calls/decode.ts";
import { eventsAt, isDenial, keepTrying } from "./calls/stream.ts";
import { login, token } from "./calls/token.ts";
import { useWhileVisible } from "./calls/visible.ts";
import { type GroupHistory, withUpdate } from "./history.ts";

/** What the page knows of the group of the node that serves it. */
export interface Source {
  /** Undefined before the first update, and while access is denied. */
  readonly history?: GroupHistory | undefined;
  /** Why no updates come, which makes `history` old. */
  readonly error?: CallError | undefined;
}

/** A node sends an update every second. After this many milliseconds without one, it counts as gone. */
const silenceMs = 5000;

/** Follows the group while the tab can be seen. */
export function useSource(): Source {
  const [source, setSource] = useState<Source>({});
  useWhileVisible(
    (signal) =>
      keepTrying(
        async (onWorking) => {
          let updateCount = 0;
          for await (const { event, data, isReadOnly } of eventsAt("v1/group", signal, silenceMs)) {
            if (event !== "group") continue;
            const told = trusted<GroupUpdate>(data);
            const update = isReadOnly ? { ...told, mayWrite: false } : told;
            const isFirst = updateCount++ === 0;
            setSource(({ history }) => ({ history: withUpdate(history, update, isFirst) }));
            onWorking();
          }
        },
        (error) => setSource(({ history }) => (isDenial(error) ? { error } : { history, error })),
        signal,
      ),
    [token.value, login.value],
  );
  return source;
}
