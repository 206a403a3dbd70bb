import { confStateOf } from "@quorate/core";
import type { GroupUpdate, MemberUpdate, ReplicaStatus } from "@quorate/runtime";
import { type GroupHistory, withUpdate } from "../src/live/history.ts";

/** What a test says of a member. Its status has only what the page reads. */
interface MemberStub extends Partial<Omit<MemberUpdate, "status">> {
  readonly status?: { readonly [Field in keyof ReplicaStatus]?: unknown };
}

/** A member that has applied all up to `index`, in term 2, in which node 1 leads. */
export function member(id: number, index: number, sketch: MemberStub = {}): MemberUpdate {
  const status = {
    ...{ id, role: id === 1 ? "leader" : "follower", term: 2, leader: 1 },
    ...{ firstIndex: 1, last: { term: 2, index }, commitIndex: index, appliedIndex: index },
    ...{ confState: confStateOf([1]), progress: [], peers: [], strain: { applyStalledMs: 0 } },
    ...sketch.status,
  } as ReplicaStatus;
  return {
    id,
    role: "voter",
    address: "",
    priority: 0,
    samples: [],
    events: [],
    ...sketch,
    status,
  };
}

/** An update of node 1, in which members were heard at `atMs` unless they say otherwise. */
export function update(atMs: number, ...members: readonly MemberUpdate[]): GroupUpdate {
  const heard = members.map((each) => ({ heardAtMs: atMs, ...each }));
  return { clusterId: "test", reporter: 1, atMs, mayWrite: true, members: heard, findings: [] };
}

/** The history after one stream of updates. */
export function historyOf(first: GroupUpdate, ...rest: readonly GroupUpdate[]): GroupHistory {
  return rest.reduce(
    (before, each) => withUpdate(before, each, false),
    withUpdate(undefined, first, true),
  );
}
