import { expect, test } from "vitest";
import { State } from "./state.ts";
import { tombstone } from "./version.ts";

/** A state with one key that has an implicit lease. Its value lies outside the heap. */
function withExpiringKey(): { state: State; lease: string } {
  const state = new State();
  state.format = 4;
  const lease = state.implicit.add(1, 5, false, 5);
  const revisions = { createRevision: 1, modRevision: 1, version: 1, index: 1 };
  state.change(undefined, { key: "k", value: "v".repeat(100), lease, ...revisions });
  state.revision = 1;
  return { state, lease };
}

function figuresOf(state: State): unknown[] {
  return [state.digest(), state.heapBytes, state.arrayBytes, state.historyBytes];
}

test("a key that expires leaves the same digest and sizes as one that is deleted", () => {
  const { state: deleted, lease } = withExpiringKey();
  deleted.change(deleted.keys.get("k"), tombstone("k", 2, 2));
  deleted.implicit.remove(lease);

  const { state: expired } = withExpiringKey();
  for (const version of expired.implicit.removeEnding(5, 1, false)) expired.expire(version, 2);

  expect(figuresOf(expired)).toEqual(figuresOf(deleted));
  expect(expired).toMatchObject({ heapBytes: 0, arrayBytes: 0 });
});
