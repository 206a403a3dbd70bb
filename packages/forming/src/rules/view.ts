import {
  type ConfState,
  type EntryId,
  type ErrorCode,
  type NodeId,
  quorum,
  type RaftError,
} from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import { times } from "./limits.ts";
import { isOlder } from "./origin.ts";

/** What an instance says about itself to any other that knows the secret. */
export interface Announcement {
  readonly clusterId: string;
  /** Tells it from all other instances: drawn when it starts, and when it gives up a log. */
  readonly token: string;
  readonly address: string;
  /** The newest format of the state that it can read; 0 if the state has none. */
  readonly format: number;
  /** Whether it was told to continue after the loss of a majority. */
  readonly continues: boolean;
  /** The addresses of the instances that it knows. */
  readonly known: readonly string[];
  /** The origin of the founding that it has accepted, while it has no log. */
  readonly accepted?: string | undefined;
  /** Undefined if it has no log. */
  readonly member?: InstanceMembership | undefined;
}

/** The place of an instance in its group. */
export interface InstanceMembership {
  /** Empty if its log is older than origins. */
  readonly origin: string;
  readonly id: NodeId;
  /** At index 0 if its log holds nothing worth keeping. */
  readonly last: EntryId;
  /** The address of its leader, unless it has lost touch with that. */
  readonly leader?: string | undefined;
  /** For how long it has been running without word from a leader, in milliseconds. */
  readonly leaderlessMs: number;
  /** Who votes, as far as it knows. Undefined until it has opened its log. */
  readonly confState?: Pick<ConfState, "voters" | "votersOutgoing"> | undefined;
}

/** A group that is to be founded. The founders get the ids from 1 on, and the first three vote. */
export interface Founding {
  readonly origin: string;
  /** The first one proposes it. */
  readonly founders: readonly Pick<Announcement, "token" | "address">[];
}

/** What came of asking at an address. */
export type ProbeOutcome =
  | { readonly kind: "answered"; readonly announcement: Announcement }
  /** Nothing listens there. */
  | { readonly kind: "refused" }
  /** It has not answered, or not yet. */
  | { readonly kind: "silent" }
  /** It has another secret or another name, or is no instance at all. */
  | { readonly kind: "stranger"; readonly error: RaftError };

/** A candidate, and if it is silent, for how many milliseconds this instance has seen that. */
export type ProbeResult = ProbeOutcome & { readonly address: string; readonly forMs: number };

/** What an instance knows of the others. */
export interface View {
  readonly probes: readonly ProbeResult[];
  /** Why discovery has given no candidates; undefined if its last attempt succeeded. */
  readonly undiscovered: string | undefined;
  /** For how long the same instances have been answering, in milliseconds. */
  readonly stillMs: number;
}

/** Why an instance can do nothing now. */
export interface Wait {
  readonly kind: "wait";
  /** The same for as long as the cause is. */
  readonly cause: string;
  readonly code: ErrorCode;
  readonly reason: string;
  /** For how many milliseconds it is nothing to warn of. */
  readonly usualMs: number;
}

/** Asks the leader at `address` to be a member of the group `origin`. */
export interface Join {
  readonly kind: "join";
  readonly address: string;
  readonly origin: string;
}

/** A card of an instance that has a log. */
export type MemberAnnouncement = Announcement & { readonly member: InstanceMembership };

/** The cards of all that answer. */
export function announcementsIn({ probes }: View): Announcement[] {
  return probes.flatMap((probe) => (probe.kind === "answered" ? [probe.announcement] : []));
}

/** Those of them that have a log. */
export function membersIn(view: View): MemberAnnouncement[] {
  return announcementsIn(view).filter(
    (announcement): announcement is MemberAnnouncement => announcement.member !== undefined,
  );
}

/** For each member in sight that has a leader, the step to its group: the oldest group first. */
export function joinsIn(view: View): Join[] {
  return membersIn(view)
    .flatMap(({ member: { leader: address, origin } }) =>
      address === undefined ? [] : [{ kind: "join", address, origin } as const],
    )
    .toSorted((a, b) => Number(isOlder(b.origin, a.origin)) - Number(isOlder(a.origin, b.origin)));
}

/** Whether two origins are those of one group. A log without one takes that of its next leader. */
export function isOneGroup(one: string, other: string): boolean {
  return one === other || one === "" || other === "";
}

/** Whether `member` and those in sight are a majority of its voters, which can elect a leader. */
export function hasMajority({ origin, id, confState }: InstanceMembership, view: View): boolean {
  if (confState === undefined) return false;
  const fellows = membersIn(view).filter(({ member }) => isOneGroup(member.origin, origin));
  const present = [id, ...fellows.map(({ member }) => member.id)];
  const suffice = (voters: readonly NodeId[]): boolean =>
    voters.filter((voter) => present.includes(voter)).length >= quorum(voters.length);
  const { voters, votersOutgoing } = confState;
  return suffice(voters) && (votersOutgoing.length === 0 || suffice(votersOutgoing));
}

/** Whether an instance in sight has accepted the founding of `origin`, and has yet to write its log. */
export function awaitsFounder(origin: string, view: View): boolean {
  return announcementsIn(view).some(({ accepted }) => accepted === origin);
}

/** A candidate that has been silent for less than `ms`, and may yet answer. */
export function silentIn(
  { probes }: View,
  ms: number = times.silentCandidate,
): ProbeResult | undefined {
  return probes.find(({ kind, forMs }) => kind === "silent" && forMs < ms);
}

/** The wait for the group `origin`, whose voters are there but have no leader. */
export function electionOf(origin: string): Wait {
  return waitFor(
    "electing",
    10_000,
    `the group ${shortOrigin(origin)} has yet to elect a leader, though a majority of its voters ` +
      "answers. If that lasts, see whether they lack processor time, or their disks are slow or full",
  );
}

/** The wait for the group `origin`, which has committed nothing yet. */
export function foundingOf(origin: string): Wait {
  return waitFor(
    "unfinished",
    times.unfinished,
    `the group ${shortOrigin(origin)} is starting, and has no leader yet. If that lasts, see whether ` +
      "its instances lack processor time: a founding starts over only if they are gone",
  );
}

/** The wait that a stranger among the candidates causes, if there is one. */
export function strangerIn({ probes }: View, consequence: string): Wait | undefined {
  const stranger = probes.find((probe) => probe.kind === "stranger");
  if (stranger === undefined) return undefined;
  const { code, reason } = stranger.error;
  return {
    kind: "wait",
    cause: `stranger ${code}`,
    code,
    reason: `discovery names ${stranger.address}, but ${reason}. ${consequence}`,
    usualMs: 0,
  };
}

/** A wait that is nobody's mistake. */
export function waitFor(cause: string, usualMs: number, reason: string): Wait {
  return { kind: "wait", cause, code: "unavailable", reason, usualMs };
}
