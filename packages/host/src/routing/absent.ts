// What a group says about itself on a host that has no copy of it.

import { confStateOf, type NodeId, none } from "@quorate/core";
import type { MembersView, ReplicaStatus } from "@quorate/runtime";
import type { Route } from "./route.ts";

/** The hosts of the copies, as voters. */
export function absentMembers({ place }: Route): MembersView {
  const hosts = place.hosts.toSorted((one, other) => one - other);
  const unknown = { role: "voter", address: "", priority: 0, incarnation: undefined } as const;
  const members = hosts.map((id) => ({ id, ...unknown }));
  return { index: none, confState: confStateOf(hosts), members, removed: [] };
}

/** The status of a follower without a log on the host `id`, which knows the leader from its last call. */
export function absentStatus(id: NodeId, route: Route): ReplicaStatus {
  const { confState } = absentMembers(route);
  const { leader, term, place } = route;
  return {
    ...nothing(),
    id,
    hosted: "absent",
    clusterId: place.name,
    leader,
    term,
    confState,
    voters: confState.voters,
  };
}

function zeros<Name extends string>(...names: Name[]): Record<Name, number> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `fromEntries` forgets the names
  return Object.fromEntries(names.map((name) => [name, 0])) as Record<Name, number>;
}

function nothing() {
  return {
    role: "follower",
    state: "running",
    ...zeros("vote", "transferTarget", "confIndex", "snapshotIndex", "firstIndex"),
    ...zeros("persistedIndex", "commitIndex", "appliedIndex", "pendingReadCount"),
    ...zeros("electionElapsedTicks", "electionTimeoutTicks", "leasePromiseTicks"),
    ...zeros("uncommittedBytes", "proposalBytes", "unpersistedBytes", "unappliedBytes", "logBytes"),
    ...zeros("runningMs", "electionTimeoutMs"),
    last: zeros("term", "index"),
    pending: zeros("proposals", "reads", "calls"),
    hasUnappliedChange: false,
    transferBegun: false,
    progress: [],
    connected: [],
    links: [],
    peers: [],
    apart: [],
    certificates: [],
    stepDownReason: undefined,
    failure: undefined,
    leadershipEnd: undefined,
    digest: undefined,
    diskLacks: undefined,
    leaderHeard: undefined,
    election: undefined,
    memberChange: undefined,
    origin: undefined,
    snapshots: { sending: [], receiving: undefined },
    memory: { ...zeros("stateBytes", "logBytes"), bytesMax: undefined, isExhausted: false },
    counters: {
      elections: zeros("started", "won"),
      leaderChanges: 0,
      sent: zeros("frames", "messages", "bytes", "droppedFrames"),
      received: zeros("frames", "bytes"),
      snapshots: zeros("taken", "failed", "sent", "givenUp", "received", "restored"),
      proposals: zeros("applied", "notApplied", "unknown"),
      reads: zeros("answered", "failed"),
    },
    strain: {
      ...zeros("leaderlessMs", "commitStalledMs", "applyStalledMs", "readStalledMs"),
      ...zeros("writingMs", "diskFullMs", "loopLateMs"),
      diskIsStuck: false,
    },
    limits: {
      ...zeros("proposalCountMax", "proposalBytesMax", "unpersistedBytesMax"),
      ...zeros("unappliedBytesMax", "uncommittedBytesMax"),
    },
  } as const;
}
