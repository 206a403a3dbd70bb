import type { NodeId } from "@quorate/core";
import { type Clock, type Missing, repairWarning } from "@quorate/runtime";
import { type GroupId, hostOf } from "../api/ids.ts";
import { errorForHosts } from "../observe/advice.ts";
import { groupsNamed } from "../observe/words.ts";
import { directoryOf } from "./directories.ts";

/** Makes the error for a cause. `groups` names those that it concerns, such as `the group "orders"`. */
export type Explanation = (groups: string) => Error;

/** For how many election timeouts a cause must not have been noted before it is told again. */
const overTimeouts = 60;

/** Tells the program what is wrong: once for each cause, however many groups it concerns. */
export class Troubles {
  readonly #onError: (error: Error) => void;
  readonly #clock: Clock;
  readonly #overMs: number;
  readonly #untold = new Map<string, { readonly names: Set<string>; explain: Explanation }>();
  /** When each cause was last noted. */
  readonly #notedAt = new Map<string, number>();

  constructor(onError: (error: Error) => void, clock: Clock, electionMs: number) {
    this.#onError = onError;
    this.#clock = clock;
    this.#overMs = overTimeouts * electionMs;
  }

  /** `cause` is the case, for the group `name` if it has to do with one. */
  note(cause: string, name: string | undefined, explain: Explanation): void {
    if (!this.#notedAt.has(cause)) this.#untold.set(cause, { names: new Set(), explain });
    this.#notedAt.set(cause, this.#clock.now());
    if (name !== undefined) this.#untold.get(cause)?.names.add(name);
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

  /** Tells what is new since the last call. */
  tell(): void {
    for (const [cause, { names, explain }] of this.#untold) {
      this.#untold.delete(cause);
      this.#onError(errorForHosts(explain(groupsNamed([...names]))));
    }
    const now = this.#clock.now();
    for (const [cause, atMs] of this.#notedAt) {
      if (now - atMs > this.#overMs) this.#notedAt.delete(cause);
    }
  }
}
