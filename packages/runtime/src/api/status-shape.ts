import {
  figure,
  flag,
  kindOf,
  limit,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Shape,
  text,
  whole,
  word,
} from "@quorate/wire";
import type { FormingStatus } from "./forming.ts";
import type { MemberChangeWait, PeerContact, TimingDifference } from "./observations.ts";
import type { HandoverNews, SlowMember } from "./slowness.ts";
import type { ReplicaStatus, WitnessTrouble } from "./status.ts";

/** The shape of one field of a status. */
type Field<Name extends keyof ReplicaStatus> = Shape<NonNullable<ReplicaStatus[Name]>>;

/** A list in a member's report about itself. Its length is bounded, since reports are kept and compared. */
export function shortListOf<Item>(shape: Shape<Item>): Shape<readonly Item[]> {
  return listOf(shape, 1024);
}

const ids = shortListOf(whole);

/** The shape of `slowMembers`, which a leader also sends to its voters. */
export const slowMembersShape: Shape<readonly SlowMember[]> = shortListOf(
  objectOf({ id: whole, cause: word, peer: optional(whole), ms: figure, othersMs: figure }),
);

/** The shape of `lastHandover`, which a leader also sends to its voters. */
export const handoverShape: Shape<HandoverNews> = objectOf({
  from: whole,
  to: whole,
  term: whole,
  reason: word,
});

const confState: Field<"confState"> = objectOf({
  voters: ids,
  votersOutgoing: ids,
  learners: ids,
  learnersNext: ids,
  autoLeave: flag,
});

const progress: Field<"progress"> = shortListOf(
  objectOf({
    id: whole,
    isVoter: flag,
    kind: oneOf("probe", "replicate", "snapshot"),
    matchIndex: whole,
    nextIndex: whole,
    inflightCount: whole,
    inflightBytes: figure,
    paused: flag,
    recentlyActive: flag,
  }),
);

const counters: Field<"counters"> = objectOf({
  elections: objectOf({ started: whole, won: whole }),
  leaderChanges: whole,
  sent: objectOf({ frames: whole, messages: whole, bytes: figure, droppedFrames: whole }),
  received: objectOf({ frames: whole, bytes: figure }),
  snapshots: objectOf({
    taken: whole,
    failed: whole,
    sent: whole,
    givenUp: whole,
    received: whole,
    restored: whole,
  }),
  proposals: objectOf({ applied: whole, notApplied: whole, unknown: whole }),
  reads: objectOf({ answered: whole, failed: whole }),
});

const certificates: Field<"certificates"> = shortListOf(
  objectOf({
    use: word,
    part: word,
    subject: text,
    serial: text,
    validTo: text,
    leftMs: figure,
    lifeMs: figure,
  }),
);

const peers: Field<"peers"> = shortListOf(
  objectOf<PeerContact>({
    id: whole,
    connected: flag,
    forMs: figure,
    lostReason: optional(text),
    heardAgoMs: optional(figure),
    isNarrow: optional(oneOf(true)),
    stalledMs: figure,
    unacknowledgedBytes: optional(whole),
    timing: optional(
      objectOf<TimingDifference>({ promiseMs: figure, ownPromiseMs: figure, forMs: figure }),
    ),
  }),
);

const election: Field<"election"> = objectOf({
  kind: oneOf("pre-vote", "vote"),
  term: whole,
  agoMs: figure,
  count: whole,
  granted: ids,
  refused: shortListOf(objectOf({ voter: whole, reason: word })),
  silent: ids,
});

const strain: Field<"strain"> = objectOf({
  leaderlessMs: figure,
  commitStalledMs: figure,
  applyStalledMs: figure,
  runningCall: optional(text),
  applyOverloadedMs: optional(figure),
  isCongested: optional(flag),
  commandDelayMs: optional(figure),
  applyBlockedMs: optional(figure),
  readStalledMs: figure,
  writingMs: figure,
  diskIsStuck: flag,
  poolWaitMs: optional(figure),
  awaitsElectionTurn: optional(flag),
  diskFullMs: figure,
  loopLateMs: figure,
});

const limits: Field<"limits"> = objectOf({
  proposalCountMax: limit,
  proposalBytesMax: limit,
  unpersistedBytesMax: limit,
  unappliedBytesMax: limit,
  uncommittedBytesMax: limit,
});

const memberChange: Field<"memberChange"> = objectOf({
  kind: word,
  forMs: figure,
  waiting: kindOf<MemberChangeWait>({
    turn: objectOf({ kind: oneOf("turn"), reason: optional(text) }),
    "catching-up": objectOf({ kind: oneOf("catching-up"), ids, reason: text }),
    applied: objectOf({ kind: oneOf("applied"), index: whole }),
    retired: objectOf({ kind: oneOf("retired") }),
  }),
});

const origin: Field<"origin"> = objectOf({ id: text, founders: ids });

const snapshots: Field<"snapshots"> = objectOf({
  sending: shortListOf(objectOf({ peer: whole, index: whole, ackedBytes: figure, bytes: figure })),
  receiving: optional(
    objectOf({ from: whole, index: whole, receivedBytes: figure, bytes: figure }),
  ),
});

const digest: Field<"digest"> = objectOf({
  index: whole,
  term: whole,
  digest: text,
  agree: ids,
  differ: ids,
  unknown: ids,
});

const format: Field<"format"> = objectOf({
  used: whole,
  newest: whole,
  waitsFor: shortListOf(objectOf({ id: whole, newest: whole })),
});

const forming: Field<"forming"> = objectOf({
  phase: oneOf("seeking", "joining", "joined", "stranded"),
  waitsFor: optional(text),
  isLeaving: flag,
  onLoss: oneOf("stop", "continue"),
  continuesAfterMs: optional(whole),
  arbiter: optional(
    kindOf<NonNullable<FormingStatus["arbiter"]>>({
      target: objectOf({ kind: oneOf("target"), voters: ids }),
      folders: objectOf({ kind: oneOf("folders") }),
      none: objectOf({ kind: oneOf("none"), reason: text }),
    }),
  ),
  recovery: optional(
    objectOf({
      isLocal: flag,
      dataDirLasts: flag,
      lossWaitMs: whole,
      mayFound: flag,
      hasBackupTarget: flag,
      onLoss: optional(oneOf("auto", "stop", "continue")),
    }),
  ),
  instances: shortListOf(
    objectOf({
      id: whole,
      zone: text,
      host: text,
      name: optional(text),
      health: oneOf("healthy", "behind", "silent"),
      isLeaving: flag,
    }),
  ),
  otherOrigin: optional(text),
  backup: optional(
    objectOf({ ageMs: optional(whole), index: optional(whole), failure: optional(text) }),
  ),
  eventCounts: objectOf({
    founded: whole,
    joined: whole,
    removed: whole,
    met: whole,
    yielded: whole,
    continued: whole,
    left: whole,
  }),
});

const witnessTrouble = objectOf<WitnessTrouble>({
  id: whole,
  refusal: optional(text),
  behind: optional(
    objectOf({ cause: oneOf("rate", "room"), forMs: figure, roomBytes: optional(figure) }),
  ),
  blockedSkip: optional(objectOf({ awaited: ids, isCompacted: flag, forMs: figure })),
  growth: optional(
    objectOf({
      lacking: ids,
      forMs: figure,
      entryCount: whole,
      bytesPerMs: figure,
      roomBytes: optional(figure),
      refusedAgoMs: optional(figure),
    }),
  ),
});

/** The status of another member. A field that is added later needs a default: older members lack it. */
export const statusShape: Shape<ReplicaStatus> = objectOf<ReplicaStatus>({
  id: whole,
  role: oneOf("follower", "pre-candidate", "candidate", "leader"),
  term: whole,
  vote: whole,
  leader: whole,
  voters: ids,
  confState,
  confIndex: whole,
  snapshotIndex: whole,
  firstIndex: whole,
  last: objectOf({ term: whole, index: whole }),
  persistedIndex: whole,
  commitIndex: whole,
  appliedIndex: whole,
  electionElapsedTicks: figure,
  electionTimeoutTicks: figure,
  leasePromiseTicks: figure,
  doubted: optional(objectOf({ term: whole, index: whole })),
  hasUnappliedChange: flag,
  uncommittedBytes: figure,
  pendingReadCount: whole,
  transferTarget: whole,
  transferBegun: flag,
  stepDownReason: optional(word),
  progress,
  counters,
  links: shortListOf(objectOf({ id: whole, queuedBytes: figure, lagBytes: figure })),
  logBytes: figure,
  certificates,
  runningMs: figure,
  electionTimeoutMs: figure,
  peers,
  handOver: optional(objectOf({ from: whole, term: whole })),
  leaderHeard: optional(objectOf({ leader: whole, agoMs: figure })),
  election: optional(election),
  strain,
  overload: optional(objectOf({ bottleneck: word, forMs: figure })),
  limits,
  memberChange: optional(memberChange),
  origin: optional(origin),
  apart: shortListOf(objectOf({ id: whole, origin: optional(origin) })),
  clusterId: text,
  state: oneOf("running", "full", "removed", "failed", "closed"),
  failure: optional(text),
  leadershipEnd: optional(word),
  connected: ids,
  pending: objectOf({ proposals: whole, reads: whole, calls: whole }),
  snapshots,
  proposalBytes: figure,
  unpersistedBytes: figure,
  unappliedBytes: figure,
  digest: optional(digest),
  diskLacks: optional(word),
  format: optional(format),
  database: optional(objectOf({ diskBytes: figure, stepCount: whole, doneStepCount: whole })),
  failedStep: optional(text),
  forming: optional(forming),
  slowMembers: optional(slowMembersShape),
  hosted: optional(oneOf("copy", "absent")),
  lastHandover: optional(handoverShape),
  isWitness: optional(flag),
  witnesses: optional(ids),
  refusesFounding: optional(flag),
  witnessTrouble: optional(witnessTrouble),
  fileTrouble: optional(
    objectOf({
      name: text,
      count: whole,
      isDeleted: flag,
      isMended: optional(flag),
      savesNothing: optional(flag),
      saveFailure: optional(text),
      savedPath: optional(text),
    }),
  ),
  keyTable: optional(objectOf({ count: whole, bytes: whole, oldestMs: whole })),
  failingTasks: optional(
    shortListOf(
      objectOf({
        name: text,
        peer: optional(whole),
        failureCount: whole,
        reason: text,
        forMs: figure,
      }),
    ),
  ),
  memory: objectOf({
    stateBytes: figure,
    logBytes: figure,
    bytesMax: optional(limit),
    isExhausted: flag,
  }),
});
