import type { NodeId } from "@quorate/core";
import type { GroupId } from "@quorate/host";
import { Violation } from "../../../src/checking/checker.ts";
import type { CallRecord } from "../../../src/whole/apps/call.ts";

/** Checks that a group whose `remove` has resolved acknowledges none of the calls that begin from then on. */
export class RemovalChecker {
  readonly #group: GroupId;
  readonly #givenUp: ReadonlySet<NodeId>;
  /** The hosts that have had a copy open since the removal. */
  readonly #lateHosts = new Set<NodeId>();
  readonly #lateCalls = new WeakSet<object>();

  /** `givenUp` has the hosts that were given to `members.remove`, for which a removal does not wait. */
  constructor(group: GroupId, givenUp: ReadonlySet<NodeId>) {
    this.#group = group;
    this.#givenUp = givenUp;
  }

  /** A copy of the removed group is open on `host`. */
  open(host: NodeId): void {
    this.#lateHosts.add(host);
  }

  /** A call to the removed group has begun. */
  begun(record: CallRecord<unknown, unknown>): void {
    this.#lateCalls.add(record);
  }

  /** A call has ended, which may have begun before the removal. */
  ended(record: CallRecord<unknown, unknown>): void {
    const { call, ending, number, node } = record;
    if (!this.#lateCalls.has(record) || !("index" in ending)) return;
    // A local read asks no other copy, so nothing can stop it on a host that is cut off.
    if (call.kind === "read" && call.consistency === "local") return;
    if (!this.#lateHosts.isDisjointFrom(this.#givenUp)) return;
    throw new Violation(
      "contract",
      `group ${this.#group} has acknowledged call ${number}, a ${call.kind} at host ${node}, ` +
        "which began after its removal had resolved",
    );
  }
}
