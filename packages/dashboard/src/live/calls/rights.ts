import { type Signal, signal } from "@preact/signals";
import type { GroupUpdate } from "@quorate/runtime";

/** The keys that the roles of the logged-in user may write; undefined if no role limits that. */
export const writable: Signal<NonNullable<GroupUpdate["login"]>["writable"]> = signal(undefined);

/** Whether those roles let the viewer write `key`, which has a byte in each character. */
export function mayWriteKey(key: string): boolean {
  return writable.value?.some(({ from, to }) => from <= key && key < to) ?? true;
}
