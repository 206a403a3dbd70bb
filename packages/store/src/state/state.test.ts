import { expect, test } from "vitest";
import { viewOfSnapshot } from "../format/restorer.ts";
import { encodeStoreSnapshot } from "../format/snapshot.ts";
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
  const versions = expired.implicit.removeEnding(5, 1, false);
  for (const version of versions) expired.expire(version, 2);

  expect(figuresOf(expired)).toEqual(figuresOf(deleted));
  expect(expired).toMatchObject({ heapBytes: 0, arrayBytes: 0 });
});

test("a snapshot in which a deleted key has an implicit lease is refused", () => {
  const { state, lease } = withExpiringKey();
  state.change(state.keys.get("k"), { ...tombstone("k", 2, 2), lease });
  state.revision = 2;
  const chunks = [...encodeStoreSnapshot(state.view())];
  expect(() => viewOfSnapshot(chunks)).toThrow("an implicit lease has no key");
});
