import { type Hooks, hooksOf, type Store } from "@quorate/coordinate";
import { processWide } from "@quorate/core";
import type { Subject } from "@quorate/server/internal";

/** What metrics need of the member under a store. */
type MeasuredMember = NonNullable<Subject["member"]>;

/**
 * A store is known by its hooks, which its views share. Another loaded instance of the library may have opened
 * it.
 */
function members(): WeakMap<Hooks, MeasuredMember> {
  return processWide("measuredMembers", () => new WeakMap());
}

function stores(): WeakMap<object, Store> {
  return processWide("storesOverReplicas", () => new WeakMap());
}

/** Says that `store` runs over `member`. */
export function offerMember(store: Store, member: MeasuredMember): void {
  members().set(hooksOf(store), member);
  stores().set(member.replica, store);
}

/** Returns the member under `store`, or undefined if the store is a client. */
export function memberOf(store: Store): MeasuredMember | undefined {
  return members().get(hooksOf(store));
}

/** Returns the store that runs over `replica`, if there is one. */
export function storeOver(replica: object): Store | undefined {
  return stores().get(replica);
}
