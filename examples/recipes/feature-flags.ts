// Feature flags, each a key whose value is a percentage of the users. Call `openFlags` once, when
// the instance starts. `npx --no-install quorate put flags/new-checkout 25` then turns a feature on for about a
// quarter of the users, and the value 0 turns it off.
//
// - Instances that have seen the same value give a user the same answer. When you raise the
//   percentage, the users who had the feature keep it.
// - `isEnabled` never waits, and works in an outage: a cut-off instance keeps its last values.
//   For a switch that must take effect everywhere at once, such as one that stops payments, use
//   `await store.get(key)` each time, and treat a rejection as "off".
// - `openFlags` rejects if the group has no majority. Let the process exit then, so that your
//   platform starts it again.
// - If the store is lost, all flags are off, and a restore brings back older values. Name your
//   flags so that "off" is the safe state.
import { createHash } from "node:crypto";
import type { Store } from "quorate";

export async function openFlags(store: Store) {
  const flags = await store.mirror<unknown>("flags/");

  return function isEnabled(flag: string, userId: string): boolean {
    const percent = flags.get(flag);
    if (typeof percent !== "number") return false; // a missing or mistyped flag is off

    // Each user has a fixed number from 0 to 99 for this flag, the same in every instance.
    const bucket = createHash("sha256").update(`${flag}/${userId}`).digest().readUInt32BE(0) % 100;
    return bucket < percent;
  };
}
