import {
  type ConfState,
  type EntryId,
  type ErrorCode,
  type NodeId,
  punctuated,
  quorum,
  type RaftError,
} from "@quorate/core";
import { blockedPeerHint, namesBlockedPeer, shortOrigin } from "@quorate/runtime";
import { times } from "./limits.ts";
import { prevails } from "./origin.ts";
import type { Group } from "./claim-history.ts";

/** What an instance says about itself in every question and answer. Only holders of the secret receive it. */
export interface Announcement {
  readonly clusterId: string;
  /** The names by which the instance's service is discovered, if it has any. */
  readonly names?: readonly string[] | undefined;
  /** The address that the instance's discovery gives, if that is just one other instance's. */
  readonly seed?: string | undefined;
  /** Whether `names` includes those by which other instances discover the same service. */
  readonly hasLearned?: boolean | undefined;
  /** The lowest few addresses that the instance's discovery gives. */
  readonly found?: readonly string[] | undefined;
  /** The announced address of the instance at `seed`, followed by the `seeds` of that instance. */
  readonly seeds?: readonly string[] | undefined;
  /** For how long the instance has been running, in milliseconds. */
  readonly ageMs?: number | undefined;
  /** A random name for the instance. A new one is drawn when it starts, and when it gives up a log. */
  readonly token: string;
  readonly address: string;
  /** When the instance started, by its wall clock. Earlier versions do not say. */
  readonly startedAt?: number | undefined;
  /** Whether the instance has started with a log that was last used at another address. */
  readonly hasMoved?: boolean | undefined;
  /** The newest format of the state that the instance can read, or 0 if the state has no formats. */
  readonly format: number;
  /** Whether the instance was started with `onLoss: "continue"`, or `isOrdered`. */
  readonly continues: boolean;
  /** Whether a person has just ordered the instance to continue its group. */
  readonly isOrdered?: boolean | undefined;
  /** What the instance knows of the newest claim in the backup target, while it has no leader. */
  readonly watch?: Watch | undefined;
  /**
   * The name of the newest backup in the instance's target. It is empty if the instance has no target, has
   * found no backup there, or has failed to read it for as long as a lease lasts. It is undefined before
   * that, and up to 0.6.0.
   */
  readonly backup?: string | undefined;
  /** The addresses of the other instances that this one knows. They become candidates of the receiver. */
  readonly known: readonly string[];
  /** The origin of the founding that the instance has accepted, until it has written its log. */
  readonly accepted?: string | undefined;
  /** The instance's membership in a group, or undefined if it has no log. */
  readonly member?: InstanceMembership | undefined;
}

/** What is known of one claim. These facts stay true, so instances adopt them from one another. */
export interface Watch {
  readonly number: number;
  readonly origin: string;
  /**
   * A group uses the numbers again in another target, but not in the same round. Up to 0.6.0, this is absent.
   */
  readonly round?: number | undefined;
  /** For how long the claim has been the newest while the target worked, in milliseconds. */
  readonly forMs: number;
  /** If a voter that the claim names has promised: for how long it has confirmed nobody, in milliseconds. */
  readonly promisedMs?: number | undefined;
  /** Whether the instance that wrote the claim has given up, so that no group runs under it. */
  readonly isUnused?: boolean | undefined;
}

/** Which group an instance belongs to, and what it knows of that group. */
export interface InstanceMembership extends Group {
  /** The unique id of the group. It is empty if the log was written before logs recorded their origin. */
  readonly origin: string;
  readonly id: NodeId;
  /** The last entry in the member's log. The index is 0 if the log holds nothing worth keeping. */
  readonly last: EntryId;
  /** The address of the member's leader, or undefined if no leader has answered it lately. */
  readonly leader?: string | undefined;
  /** For how long the member has been running without a leader, in milliseconds. */
  readonly leaderlessMs: number;
  /** Whether the member knows that another group has taken the place of its own. It then names no leader. */
  readonly isReplaced?: boolean | undefined;
  /** The voters as far as the member knows, or undefined until it has opened its log. */
  readonly confState?: Pick<ConfState, "voters" | "votersOutgoing"> | undefined;
}

/** A proposal for a new group. The founders get the ids from 1 on, and the first three become voters. */
export interface Founding {
  readonly origin: string;
  /** The instances that take part. The first of them is the proposer. */
  readonly founders: readonly Pick<Announcement, "token" | "address">[];
}

/** What came of a probe, which asks whatever listens at an address for its announcement. */
export type ProbeOutcome =
  | { readonly kind: "answered"; readonly announcement: Announcement }
  /** Nothing listens at the address. */
  | { readonly kind: "refused" }
  /** The candidate has neither answered nor refused so far. `failure` says how the last attempt ended. */
  | { readonly kind: "silent"; readonly failure?: string }
  /** The candidate has another secret or another cluster id, or is not an instance at all. */
  | { readonly kind: "stranger"; readonly error: RaftError };

/** The latest outcome for one candidate. If the candidate is silent, `forMs` says for how long. */
export type ProbeResult = ProbeOutcome & { readonly address: string; readonly forMs: number };

/** What an instance knows of the others. An instance is *in sight* if it has answered its latest probe. */
export interface View {
  readonly probes: readonly ProbeResult[];
  /** Why discovery has named no candidates, or undefined if its last attempt succeeded. */
  readonly undiscovered: string | undefined;
  /** For how long the same instances have been answering, in milliseconds. */
  readonly stillMs: number;
  /** The listed addresses at which an instance may run, although none answers there. */
  readonly unreached: readonly string[];
  /** Whether discovery names this instance. */
  readonly isOwnListed: boolean;
}

/** The step of an instance that can do nothing for now, with an explanation for the user. */
export interface Wait {
  readonly kind: "wait";
  /** The key of the alert for this wait. It stays the same even if the wording of `reason` changes. */
  readonly cause: string;
  readonly code: ErrorCode;
  readonly reason: string;
  /** How long this wait may last before the user is warned, in milliseconds. */
  readonly usualMs: number;
}

/** The step of asking the leader at `address` for membership in the group `origin`. */
export interface Join extends Group {
  readonly kind: "join";
  readonly address: string;
  /** Whether the instance has a data directory that may be an old clone, and so prefers a new id. */
  readonly mayBeCopy?: boolean;
  /** Whether the instance only asks if its log is outdated, and opens that unless the leader says so. */
  readonly isCheck?: boolean;
  /** The index at which that log ends. */
  readonly lastIndex?: number | undefined;
}

/** The announcement of an instance that has a log. */
export type MemberAnnouncement = Announcement & { readonly member: InstanceMembership };

/** Returns the announcements of all instances in sight. */
export function announcementsIn({ probes }: View): Announcement[] {
  return probes.flatMap((probe) => (probe.kind === "answered" ? [probe.announcement] : []));
}

/** Returns the announcements of the instances in sight that have a log. */
export function membersIn(view: View): MemberAnnouncement[] {
  return announcementsIn(view).filter(
    (announcement): announcement is MemberAnnouncement => announcement.member !== undefined,
  );
}

/** Finds an instance in sight that belongs to a group other than `origin`. */
export function otherIn(view: View, origin: string): MemberAnnouncement | undefined {
  return membersIn(view).find(({ member }) => !isOneGroup(member.origin, origin));
}

/** Returns the instances in sight that have the same id as `own`, because a data directory was cloned. */
export function twinsIn(view: View, own: MemberAnnouncement): MemberAnnouncement[] {
  const { origin, id } = own.member;
  return membersIn(view).filter(
    ({ member }) => origin !== "" && member.origin === origin && member.id === id,
  );
}

/**
 * Whether of two instances with the same id (*twins*), `one` is more likely to have the original: its directory
 * has not moved, or else it has started first. Both agree on this, whatever their clocks say.
 */
export function outranks(one: Announcement, other: Announcement): boolean {
  if ((one.hasMoved === true) !== (other.hasMoved === true)) return one.hasMoved !== true;
  const aheadMs = (other.startedAt ?? 0) - (one.startedAt ?? 0);
  return aheadMs > 0 || (aheadMs === 0 && one.token < other.token);
}

/**
 * Returns a `Join` for each member in sight that has a leader, with the prevailing group first. Within a
 * group, the leader's own word comes first, since other members may know a former address of it.
 */
export function joinsIn(view: View): Join[] {
  const leads = ({ address, member }: MemberAnnouncement): number =>
    Number(member.leader === address);
  return membersIn(view)
    .toSorted((a, b) => leads(b) - leads(a))
    .flatMap(({ member: { leader: address, origin, standing, isServing, hasLease } }) =>
      address === undefined
        ? []
        : [{ kind: "join", address, origin, standing, isServing, hasLease } as const],
    )
    .toSorted(
      (a, b) => Number(prevails(b.origin, a.origin)) - Number(prevails(a.origin, b.origin)),
    );
}

/**
 * Whether two origins can be of one group. An empty origin matches any: such a log adopts its next
 * leader's.
 */
export function isOneGroup(one: string, other: string): boolean {
  return one === other || one === "" || other === "";
}

/** Whether a member and the members in sight make up a majority of its voters, and so can elect a leader. */
export function hasMajority({ origin, id, confState }: InstanceMembership, view: View): boolean {
  if (confState === undefined) return false;
  const ofOwnGroup = membersIn(view).filter(({ member }) => isOneGroup(member.origin, origin));
  const present = [id, ...ofOwnGroup.map(({ member }) => member.id)];
  const suffice = (voters: readonly NodeId[]): boolean =>
    voters.filter((voter) => present.includes(voter)).length >= quorum(voters.length);
  const { voters, votersOutgoing } = confState;
  return suffice(voters) && (votersOutgoing.length === 0 || suffice(votersOutgoing));
}

/** Whether an instance in sight has accepted the founding of `origin`, and has yet to write its log. */
export function awaitsFounder(origin: string, view: View): boolean {
  return announcementsIn(view).some(({ accepted }) => accepted === origin);
}

/** Finds a candidate that has been silent for less than `ms`, and may therefore still answer. */
export function silentIn(
  { probes }: View,
  ms: number = times.silentCandidate,
): ProbeResult | undefined {
  return probes.find(({ kind, forMs }) => kind === "silent" && forMs < ms);
}

/** Returns a further sentence that says how the last probe of `address` has failed, or why it may. */
export function failureAt({ probes }: View, address: string): string {
  const probe = probes.find((each) => each.address === address);
  if (probe?.kind === "refused") return ". The last attempt to connect was refused";
  if (probe?.kind !== "silent") return "";
  // A probe that has its connection stays open for longer than a warning waits.
  if (probe.failure === undefined) return `. If it accepts connections, ${blockedPeerHint}`;
  return `. The last attempt failed: ${probe.failure}`;
}

/** Returns further sentences about a candidate that is silent although it may accept connections, if any. */
export function blockedIn(view: View): string {
  const blocked = view.probes.find(
    (probe) =>
      probe.kind === "silent" && (probe.failure === undefined || namesBlockedPeer(probe.failure)),
  );
  if (blocked === undefined) return "";
  return `. ${blocked.address} does not answer${failureAt(view, blocked.address)}`;
}

/** What to check if instances answer probes, but make no progress together. */
export const stallAdvice: string =
  "If this lasts, check whether the instances are short of CPU time, their processes are blocked, their " +
  "disks are slow or full, or large packets get lost between them because of a wrong MTU";

/**
 * Returns the wait of an instance that cannot rule out a group which it does not see, or undefined if it can.
 * `consequence` says what does not happen meanwhile.
 */
export function unseenIn(view: View, consequence: string): Wait | undefined {
  if (view.undiscovered !== undefined) return waitFor("undiscovered", 3000, view.undiscovered);
  const [listed] = view.unreached;
  if (listed !== undefined) {
    const wait = waitFor(
      "silent",
      5000,
      `${listed} does not answer, and may belong to a group: ${consequence} while discovery names ` +
        "it. If it runs, let the instances reach one another's port. If it is gone for good, take it out " +
        `of discovery, or set QUORATE_IGNORE=${listed} on all instances${failureAt(view, listed)}`,
    );
    return refusalIn(view) ?? wait;
  }
  const silent = silentIn(view);
  if (silent === undefined) return undefined;
  return waitFor(
    "silent",
    5000,
    `${silent.address} does not answer, and may belong to a group: ${consequence} until it has been ` +
      `silent for ${times.silentCandidate / 1000} s. If it runs, let the instances reach one another's port` +
      failureAt(view, silent.address),
  );
}

/** Returns the wait for the group `origin` when a majority of its voters answers but has no leader yet. */
export function electionOf(origin: string): Wait {
  return waitFor(
    "electing",
    10_000,
    `the group ${shortOrigin(origin)} has yet to elect a leader, though a majority of its voters ` +
      `answers. ${stallAdvice}`,
  );
}

/** Returns the wait for the group `origin` when it is being founded and has committed nothing yet. */
export function foundingOf(origin: string): Wait {
  return waitFor(
    "unfinished",
    times.unfinished,
    `the group ${shortOrigin(origin)} is starting, and has no leader yet. Another group is ` +
      `founded only if its instances are gone. ${stallAdvice}`,
  );
}

/** Returns the wait of an instance that would give up its log for `group`, if that could acknowledge. */
export function pausedGroup({ origin, address }: Join): Wait {
  return waitFor(
    "beside",
    10_000,
    `this instance keeps its data until the group ${shortOrigin(origin)} serves. The warnings of ` +
      `${address} say what that group waits for`,
  );
}

/** Returns the wait that a stranger among the candidates causes, or undefined if there is no stranger. */
export function strangerIn({ probes }: View, consequence: string): Wait | undefined {
  const stranger = probes.find((probe) => probe.kind === "stranger");
  if (stranger === undefined) return undefined;
  const { code, reason } = stranger.error;
  return {
    kind: "wait",
    cause: `stranger ${code}`,
    code,
    reason: `discovery names ${stranger.address}, but ${punctuated(reason)} ${consequence}`,
    usualMs: 0,
  };
}

/**
 * Returns the wait for a candidate that refuses this instance, as for its secret, without showing that it is
 * of another service. The group may be running there, so this takes the place of any advice to go on without
 * that candidate, which would make a second group.
 */
export function refusalIn({ probes }: View): Wait | undefined {
  for (const probe of probes) {
    if (probe.kind !== "stranger" || probe.error.code === "wrong_identity") continue;
    const { code, reason } = probe.error;
    return {
      kind: "wait",
      cause: "refusing",
      code,
      reason:
        `this instance has no leader, and has asked ${probe.address}, but ` +
        `${punctuated(reason)} Its group may be ` +
        "running at that address, so do not order this instance to continue, unless you are sure " +
        "that another program has that address. In that case, see that discovery does not name it",
      usualMs: 0,
    };
  }
  return undefined;
}

/** Returns the wait of an instance in whose sight another has found a different backup, if there is one. */
export function otherBackupIn({ backup: own }: Announcement, view: View): Wait | undefined {
  const other = announcementsIn(view).find(({ backup = "" }) => backup !== "" && backup !== own);
  if (own === undefined || other?.backup === undefined) return undefined;
  const reason =
    `this instance starts no group, because ${other.address} finds ${other.backup} in its backup target, ` +
    `and this instance finds ${own || "no backup"}. Give all instances the same backup target, and check ` +
    "that a directory is mounted on every machine";
  return { ...waitFor("backup elsewhere", 5000, reason), code: "invalid_options" };
}

/** Creates a wait with the code `unavailable`, for a cause that is not a mistake in the configuration. */
export function waitFor(cause: string, usualMs: number, reason: string): Wait {
  return { kind: "wait", cause, code: "unavailable", reason, usualMs };
}
