import { type Hooks, hooksOf, type RunningMember, type Store } from "@quorate/coordinate";
import { processWide } from "@quorate/core";
import type { ApplicationMember } from "./start/here.ts";

/** What metrics need of the member under a store. */
export type MeasuredMember = Pick<RunningMember, "replica" | "member"> &
  Pick<ApplicationMember, "observe">;

/** A store is known by its hooks, which its views share. Another copy of the library may have opened it. */
function members(): WeakMap<Hooks, MeasuredMember> {
  return processWide("measuredMembers", () => new WeakMap());
}

/** Says that `store` runs over `member`. */
export function offerMember(store: Store, member: MeasuredMember): void {
  members().set(hooksOf(store), member);
}

/** Returns the member under `store`, or undefined if the store is a client. */
export function memberOf(store: Store): MeasuredMember | undefined {
  return members().get(hooksOf(store));
}
