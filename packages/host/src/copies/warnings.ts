import type { NodeId } from "@quorate/core";
import {
  Alerts,
  type Clock,
  type Missing,
  repairWarning,
  slowMemberMemoryMs,
} from "@quorate/runtime";
import { type GroupId, hostOf } from "../api/ids.ts";
import { errorForHosts } from "../observe/advice.ts";
import { groupsNamed } from "../observe/words.ts";
import { directoryOf } from "./directories.ts";

/** Makes the error for a cause. `groups` names those that it concerns, such as `the group "orders"`. */
export type Explanation = (groups: string) => Error;

/** A cause is over once it has not been noted for more than this many election timeouts. */
const gapTimeoutsMax = 60;

/** Warns of what is wrong with a host: once for each cause, however many groups it concerns. */
export class HostWarnings {
  readonly #onError: (error: Error) => void;
  readonly #alerts: Alerts;
  readonly #slowHosts: Alerts;
  /** The warnings that the next `flush` emits, by cause. Until then they collect the names of groups. */
  readonly #queued = new Map<string, { readonly names: Set<string>; explain: Explanation }>();

  constructor(onError: (error: Error) => void, clock: Clock, electionMs: number) {
    this.#onError = onError;
    this.#alerts = new Alerts(
      { isPolled: true, clearsAfterMs: gapTimeoutsMax * electionMs + 1 },
      clock,
    );
    this.#slowHosts = new Alerts({ isPolled: true, clearsAfterMs: slowMemberMemoryMs }, clock);
  }

  /** Notes that `cause` holds. `name` is the group that it concerns, if any. */
  note(cause: string, name: string | undefined, explain: Explanation): void {
    if (this.#alerts.note(cause)) this.#queued.set(cause, { names: new Set(), explain });
    if (name !== undefined) this.#queued.get(cause)?.names.add(name);
  }

  /** Notes that a host is slow. That is measured only while there is traffic, and so is remembered longer. */
  noteSlow(cause: string, explain: () => Error): void {
    if (this.#slowHosts.note(cause)) this.#queued.set(cause, { names: new Set(), explain });
  }

  /** The `onMissing` of the copy `node` of a group. Each damaged place is a cause of its own. */
  onMissingOf(name: string, group: GroupId, node: NodeId): (missing: Missing) => void {
    return (missing) => {
      const place = `${directoryOf(group, node)}/${missing.place}`;
      this.note(`repair ${place}`, name, (groups) =>
        repairWarning(`${groups} on host ${hostOf(node)}`, { ...missing, place }),
      );
    };
  }

  /** Emits the warnings that have been queued since the last call. */
  flush(): void {
    for (const [cause, { names, explain }] of this.#queued) {
      this.#queued.delete(cause);
      this.#onError(errorForHosts(explain(groupsNamed([...names]))));
    }
    this.#alerts.sweep();
    this.#slowHosts.sweep();
  }
}
