import {
  type ErrorCode,
  inSection,
  type NodeId,
  none,
  presented,
  punctuated,
  RaftError,
} from "@quorate/core";
import {
  type AlertOptions,
  Alerts,
  type Clock,
  explain,
  type Finding,
  type FindingCode,
  findingKey,
  innerOf,
  namesWrongRecipient,
  nodeWithOtherLog,
  type Replica,
  type ReplicaEvent,
  type ReplicaStatus,
  sectionOfFinding,
  slowMemberMemoryMs,
} from "@quorate/runtime";
import type { RefusedConnection } from "../network/handshake.ts";
import { GuestClock } from "../system/clock.ts";

/**
 * How often the status is polled. Time is counted in polls, so it stands still while the process is
 * paused.
 */
const pollMs = 1000;

/**
 * After this many seconds without an event or an alert, the status is polled only once in as many
 * seconds.
 */
const calmPolls = 10;

/** A finding must show in consecutive polls. Once it was warned of, it may flicker without a new warning. */
const findingAlerts: AlertOptions = {
  isPolled: true,
  pendingClearsAfterMs: pollMs,
  clearsAfterMs: 10 * pollMs,
};

/** How a kind of finding becomes a warning. Findings with the same subject share one alert. */
interface Rule {
  readonly subject: string;
  readonly code: ErrorCode;
  /** In how many polls in a row the finding must show: more than a start or a deploy takes. */
  readonly afterCount: number;
}

const noLeader: Rule = { subject: "progress", code: "unavailable", afterCount: 10 };
const stalled: Rule = { subject: "state machine", code: "unavailable", afterCount: 10 };
const longRestore: Rule = { ...stalled, afterCount: 30 };
const peerAway: Rule = { subject: "peer", code: "unavailable", afterCount: 120 };
const peerNeverHeard: Rule = { ...peerAway, afterCount: 30 };
const witnessFull: Rule = { subject: "witness's disk", code: "disk_full", afterCount: 1 };

const rules: { readonly [Code in FindingCode]?: Rule } = {
  states_differ: { subject: "states", code: "diverged", afterCount: 1 },
  different_groups: { subject: "groups", code: "wrong_identity", afterCount: 2 },
  log_files_missing: { subject: "files", code: "storage_failed", afterCount: 1 },
  disk_full: { subject: "disk", code: "disk_full", afterCount: 1 },
  thread_pool_full: { subject: "thread pool", code: "unavailable", afterCount: 3 },
  disk_stuck: { subject: "disk", code: "unavailable", afterCount: 5 },
  memory_low: { subject: "memory", code: "busy", afterCount: 2 },
  certificate_expires: { subject: "certificate", code: "unauthenticated", afterCount: 1 },
  packets_lost: { subject: "packets", code: "unavailable", afterCount: 2 },
  no_majority: noLeader,
  log_behind: noLeader,
  votes_withheld: noLeader,
  change_not_applied: noLeader,
  not_a_voter: noLeader,
  election_under_way: noLeader,
  leader_silent: noLeader,
  witness_cannot_skip: noLeader,
  commit_stalled: noLeader,
  not_a_member: { ...noLeader, afterCount: 30 },
  // These findings appear only once their task has failed for a while.
  snapshot_failing: { subject: "task", code: "snapshot_failed", afterCount: 1 },
  task_failing: { subject: "task", code: "unavailable", afterCount: 5 },
  apply_stalled: stalled,
  overloaded: { subject: "overload", code: "busy", afterCount: 10 },
  idempotency_keys_short_lived: { subject: "idempotency keys", code: "busy", afterCount: 2 },
  apply_blocks: { subject: "slow state machine", code: "unavailable", afterCount: 1 },
  peer_one_way: peerAway,
  peer_unreachable: peerAway,
  peer_silent: peerAway,
  peer_stalled: peerAway,
  witness_behind: { subject: "slow witness", code: "unavailable", afterCount: 10 },
  witness_refused: { subject: "refused witness", code: "unavailable", afterCount: 2 },
  too_many_witnesses: { subject: "witnesses", code: "invalid_options", afterCount: 1 },
  // A group passes through this state if a member is removed before its successor is added.
  state_on_one_voter: { subject: "one state", code: "invalid_options", afterCount: 10 },
  // What is wrong is that a member is missing, until the witness has no more space.
  witness_log_grows: { subject: "witness", code: "unavailable", afterCount: 1 },
  no_spare_voter: { subject: "spare voter", code: "unavailable", afterCount: 60 },
};

/** The findings that hold up nothing as long as their severity is only "warning". */
const onlyAsErrors: ReadonlySet<FindingCode> = new Set(["memory_low", "certificate_expires"]);

/** What `ReplicaWarnings` uses of a replica. */
type Watched = Pick<Replica<never, unknown>, "status" | "subscribe">;

/** Warns of what keeps a replica from making progress, and names the remedy. */
export class ReplicaWarnings {
  readonly #warn: (error: RaftError) => void;
  readonly #clock: Clock;
  #polledMs = 0;
  readonly #alerts = new Alerts(findingAlerts, { now: () => this.#polledMs });
  /** Slow members are measured only while there is traffic, so their findings come and go with it. */
  readonly #slowMembers: Alerts;
  /** The reasons of refusals, by peer and code, until the peer connects. */
  readonly #refusals = new Map<string, string>();
  /** The group that peers belonged to while this node had no data. */
  #earlierOrigin: string | undefined;
  #id: NodeId | undefined;
  /** Seconds without an event or an alert. */
  #calmCount = 0;
  #hasEnded = false;

  constructor(warn: (error: RaftError) => void, clock: Clock = new GuestClock()) {
    this.#warn = warn;
    this.#clock = clock;
    this.#slowMembers = new Alerts({ isPolled: true, clearsAfterMs: slowMemberMemoryMs }, clock);
  }

  /** Polls `replica` until it ends. Keeps no process alive. */
  watch(replica: Watched): void {
    this.#keepPolling(new WeakRef(replica));
    // The process may end with the replica, before the next poll.
    replica.subscribe((event) => this.#onEvent(event, replica));
    const status = replica.status();
    this.#id = status.id;
    // A program that fails for a full disk may not live until the first poll.
    if (status.state !== "running") this.#poll(status);
  }

  #poll(status: ReplicaStatus): void {
    const call = status.strain.runningCall;
    if (status.state === "closed" && call !== undefined) return this.#pollClosing(status, call);
    if (!isAlive(status)) return this.#end(status);
    if (status.forming === undefined) this.#compareOrigin(status);
    this.#polledMs += pollMs;
    const found = new Set<string>();
    for (const finding of explain(status)) {
      if (finding.code === "member_slow" && this.#slowMembers.note(findingKey(finding))) {
        this.#warn(warningOf(finding, "unavailable"));
      }
      const rule = ruleOf(finding, status);
      if (rule === undefined) continue;
      const key = alertKeyOf(finding, rule);
      if (found.has(key)) continue;
      found.add(key);
      if (this.#alerts.note(key, rule)) this.#warn(warningOf(finding, rule.code));
    }
    this.#alerts.sweep();
    this.#slowMembers.sweep();
  }

  /** Says why `close` takes long. */
  #pollClosing(status: ReplicaStatus, call: string): void {
    this.#polledMs += pollMs;
    if (!this.#alerts.note("closing", { afterCount: 5 })) return;
    const message =
      `Node ${status.id} is closing, and a call of ${call} in its state machine has not ` +
      "finished. If that call hangs, end the process: the log has every committed command.";
    const section = sectionOfFinding("apply_stalled");
    this.#warn(presented(new RaftError("unavailable", message), { section }));
    this.#end(status);
  }

  /** A connection was refused, by either side. */
  onRefused({ peer, address, error }: RefusedConnection): void {
    const { code, reason } = error;
    // A removal ends the replica, and in a deploy a name may point to another member for a moment. If
    // that lasts, it is the reason in a finding.
    if (code === "removed" || code === "wrong_recipient") return;
    // Only `incarnationAt` calls a node under its own id.
    if (code === "stranger" && peer === this.#id) return;
    // Both directions, and all peers, tend to have the same reason.
    const key = `${peer} ${code}`;
    const refusals = this.#refusals;
    const isDuplicate = refusals.has(key) || [...refusals.values()].includes(reason);
    refusals.set(key, reason);
    const [oldest = key] = refusals.keys();
    if (refusals.size > refusalsMax) refusals.delete(oldest);
    if (isDuplicate) return;
    const who = peer === none ? address : `node ${peer} at ${address}`;
    const remedy = nodeWithOtherLog(reason) === undefined ? (remedies[code] ?? "") : "";
    const message = `The connection with ${who} was refused: ${punctuated(reason)}${remedy}`;
    this.#warn(inSection("instances-refuse-each-other", new RaftError(code, message)));
  }

  /** Holds `replica` weakly, since it may be closed long before the next poll. */
  #keepPolling(replica: WeakRef<Watched>): void {
    const timer = this.#clock.setTimer(pollMs, () => {
      this.#calmCount = this.#alerts.size === 0 ? this.#calmCount + 1 : 0;
      const watched = replica.deref();
      if (watched === undefined) return;
      const isDue = this.#calmCount <= calmPolls || this.#calmCount % calmPolls === 0;
      if (isDue || innerOf(watched).fileWatch?.trouble !== undefined) this.#poll(watched.status());
      if (!this.#hasEnded) this.#keepPolling(replica);
    });
    timer.keepAlive?.(false);
  }

  /** Members that come back empty, one after the other, begin anew once the last has forgotten. */
  #compareOrigin({ id, origin, apart }: ReplicaStatus): void {
    if (origin === undefined) {
      this.#earlierOrigin ??= apart.find((peer) => peer.origin !== undefined)?.origin?.id;
      return;
    }
    const earlier = this.#earlierOrigin ?? origin.id;
    this.#earlierOrigin = undefined;
    if (earlier === origin.id) return;
    const message =
      `Node ${id} has begun a new group, without any of the data of ` +
      "the group that its peers belonged to. Give every member a disk that outlasts a deploy.";
    this.#warn(new RaftError("log_lost", message));
  }

  #onEvent(event: ReplicaEvent, replica: Watched): void {
    this.#calmCount = 0;
    if (event.kind === "peer-connected") this.#onConnected(event.peer);
    else if (event.kind === "removed") this.#end(replica.status());
    else if (event.kind === "failed") this.#end(replica.status(), event.error);
    else if (
      event.kind === "snapshot-taken" &&
      innerOf(replica).fileWatch?.trouble?.isMended === true
    ) {
      // A replica that mends its log while it is being closed does not live until the next poll.
      this.#poll(replica.status());
    }
  }

  #onConnected(peer: NodeId): void {
    for (const key of this.#refusals.keys()) {
      if (key.startsWith(`${peer} `)) this.#refusals.delete(key);
    }
  }

  #end(status: ReplicaStatus, failure?: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const [finding] = explain(status);
    if (status.state === "closed" || finding === undefined) return;
    const [code, cause] =
      failure instanceof RaftError
        ? [failure.code, failure.cause]
        : [status.state === "removed" ? ("removed" as const) : ("stopped" as const), failure];
    // The finding quotes the failure with its code, with which the warning begins anyway.
    const message = finding.message.replace(`: ${code}: `, ": ");
    // The section on deleted files says how to restore the state.
    const kind = status.fileTrouble?.isDeleted === true ? "log_files_missing" : finding.code;
    this.#warn(warningOf({ ...finding, code: kind, message }, code, cause));
  }
}

/** How many refusals are remembered. A limit is needed because strangers can make up any id. */
const refusalsMax = 256;

const idsRemedy = "Give each member an id of its own, and all the same list of addresses.";

const remedies: { readonly [Code in ErrorCode]?: string } = {
  unauthenticated: " Check the secret, or the certificates and authorities, of both sides.",
  malformed: " Only members may connect to this port: all with TLS, or all without.",
  stranger: ` ${idsRemedy}`,
};

/** Each peer, each task and each stage of missing files has an alert of its own. */
function alertKeyOf(finding: Finding, { subject }: Rule): string {
  if (subject === "peer") return `peer ${String(finding.peers)}`;
  const isOneOfMany = subject === "task" || subject === "files";
  return isOneOfMany ? `${subject} ${String(finding.subject)}` : subject;
}

function isAlive({ state }: ReplicaStatus): boolean {
  return state === "running" || state === "full";
}

function ruleOf({ code, severity, peers }: Finding, status: ReplicaStatus): Rule | undefined {
  if (severity === "info" || (severity === "warning" && onlyAsErrors.has(code))) return undefined;
  if (code === "witness_log_grows" && severity === "error") return witnessFull;
  const rule = rules[code];
  if (rule === stalled && status.strain.runningCall === "restore") return longRestore;
  if (status.forming !== undefined) {
    // The instance gives its own warnings while it waits to join, and when it meets another group.
    const isWaiting = status.forming.phase !== "joined" && rule?.subject === noLeader.subject;
    return isWaiting || code === "different_groups" ? undefined : rule;
  }
  // A replica without data waits on purpose here, which the finding `different_groups` explains.
  if (rule === noLeader && status.origin === undefined && status.apart.length > 0) return undefined;
  if (rule !== peerAway) return rule;
  const peer = status.peers.find(({ id }) => id === peers?.[0]);
  // Followers send one another nothing, so one that was connected has answered too.
  const isNew = peer?.heardAgoMs === undefined && (peer?.forMs ?? 0) >= status.runningMs - pollMs;
  return isNew ? peerNeverHeard : peerAway;
}

function warningOf(finding: Finding, code: ErrorCode, cause?: unknown): RaftError {
  const error = new RaftError(code, textOf(finding), cause === undefined ? {} : { cause });
  return presented(error, { section: sectionOfFinding(finding.code) });
}

function textOf({ message, remedy }: Finding): string {
  return `${message} ${namesWrongRecipient(message) ? idsRemedy : remedy}`.trimEnd();
}
