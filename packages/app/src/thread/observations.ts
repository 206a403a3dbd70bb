import type { Link } from "@quorate/coordinate";
import type { Clock, ReplicaObserver, Timer } from "@quorate/runtime";
import type { HooksProtocol, Observation } from "./protocol.ts";

/** How long observations wait for a batch that is sent anyway, in milliseconds. */
const waitMs = 250;

/** How many observations the application may have left unread. Further ones are dropped. */
const unreadCountMax = 100_000;

/**
 * Returns an observer with the methods `names`, which passes its calls on to the application. They travel
 * with other messages, so that they seldom wake an application that is idle.
 */
export function forwardingObserver(
  link: Link,
  clock: Clock,
  names: readonly (keyof ReplicaObserver)[],
): ReplicaObserver {
  const remote = link.remote<HooksProtocol>();
  const waiting: Observation[] = [];
  let unreadCount = 0;
  let timer: Timer | undefined;
  const send = (): void => {
    if (waiting.length === 0) return;
    const count = waiting.length;
    const onRead = (): void => void (unreadCount -= count);
    remote.waitFor("observe", [waiting.splice(0)]).then(onRead, onRead);
  };
  const note = (observation: Observation): void => {
    if (unreadCount >= unreadCountMax) return;
    unreadCount += 1;
    waiting.push(observation);
    timer ??= clock.setTimer(waitMs, () => {
      timer = undefined;
      send();
    });
  };
  link.beforeSend(send);
  return Object.fromEntries(
    names.map((name) => [name, (measurement: object) => note([name, measurement])]),
  );
}
