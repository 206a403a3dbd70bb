import { type ErrorCode, type NodeId, none, RaftError } from "@quorate/core";
import {
  type Clock,
  explain,
  type Finding,
  type FindingCode,
  type Replica,
  type ReplicaEvent,
  type ReplicaStatus,
} from "@quorate/runtime";
import type { RefusedConnection } from "../network/handshake.ts";
import { GuestClock } from "../system/clock.ts";

/** Waits are counted in looks, so a process that was suspended has not waited meanwhile. */
const lookMs = 1000;

/** After this many seconds without an event or a trouble, there is only one look in as many. */
const calmLooks = 10;

/** After how many looks without it a trouble is over. One that flickers is one trouble. */
const overLooks = 10;

/** How a kind of finding is told. Findings with the same subject are the same trouble. */
interface Rule {
  readonly subject: string;
  readonly code: ErrorCode;
  /** In how many looks in a row it must be found: more than a start or a deploy takes. */
  readonly looks: number;
}

const noLeader: Rule = { subject: "progress", code: "unavailable", looks: 10 };
const peerAway: Rule = { subject: "peer", code: "unavailable", looks: 120 };
const peerNeverHeard: Rule = { ...peerAway, looks: 30 };

const rules: { readonly [Code in FindingCode]?: Rule } = {
  states_differ: { subject: "states", code: "diverged", looks: 1 },
  different_groups: { subject: "groups", code: "wrong_identity", looks: 2 },
  disk_full: { subject: "disk", code: "disk_full", looks: 1 },
  disk_stuck: { subject: "disk", code: "unavailable", looks: 5 },
  memory_low: { subject: "memory", code: "busy", looks: 2 },
  certificate_expires: { subject: "certificate", code: "unauthenticated", looks: 1 },
  no_majority: noLeader,
  log_behind: noLeader,
  votes_withheld: noLeader,
  change_not_applied: noLeader,
  not_a_voter: noLeader,
  election_under_way: noLeader,
  leader_silent: noLeader,
  commit_stalled: noLeader,
  not_a_member: { ...noLeader, looks: 30 },
  apply_stalled: { subject: "state machine", code: "unavailable", looks: 30 },
  peer_one_way: peerAway,
  peer_unreachable: peerAway,
  peer_silent: peerAway,
  peer_stalled: peerAway,
  no_spare_voter: { subject: "spare voter", code: "unavailable", looks: 60 },
};

/** As warnings, these hold up nothing yet. */
const onlyAsErrors: ReadonlySet<FindingCode> = new Set(["memory_low", "certificate_expires"]);

interface Trouble {
  foundCount: number;
  missedCount: number;
  isTold: boolean;
}

/** What `Troubles` uses of a replica. */
type Watched = Pick<Replica<never, unknown>, "status" | "subscribe">;

/** Tells what keeps a replica from making progress, with the remedy: once, and again only if it was over. */
export class Troubles {
  readonly #warn: (error: RaftError) => void;
  readonly #clock: Clock;
  readonly #troubles = new Map<string, Trouble>();
  /** The reasons of refusals, by peer and code, until the peer connects. */
  readonly #refusals = new Map<string, string>();
  /** The group that peers belonged to while this node had no data. */
  #earlierOrigin: string | undefined;
  #id: NodeId | undefined;
  /** Seconds without an event or a trouble. */
  #calmCount = 0;
  #hasEnded = false;

  constructor(warn: (error: RaftError) => void, clock: Clock = new GuestClock()) {
    this.#warn = warn;
    this.#clock = clock;
  }

  /** Looks at `replica` until it ends. Keeps no process alive. */
  watch(replica: Watched): void {
    this.#keepLooking(new WeakRef(replica));
    // The process may end with the replica, before the next look.
    replica.subscribe((event) => this.#onEvent(event, replica));
    const status = replica.status();
    this.#id = status.id;
    // A program that fails for a full disk may not live until the first look.
    if (status.state !== "running") this.#look(status);
  }

  #look(status: ReplicaStatus): void {
    if (!isAlive(status)) return this.#end(status);
    if (status.forming === undefined) this.#compareOrigin(status);
    const found = new Set<string>();
    for (const finding of explain(status)) {
      const rule = ruleOf(finding, status);
      if (rule === undefined) continue;
      const key = rule.subject === "peer" ? `peer ${String(finding.peers)}` : rule.subject;
      if (found.has(key)) continue;
      found.add(key);
      const trouble = this.#troubles.get(key) ?? { foundCount: 0, missedCount: 0, isTold: false };
      this.#troubles.set(key, trouble);
      trouble.foundCount += 1;
      trouble.missedCount = 0;
      if (trouble.isTold || trouble.foundCount < rule.looks) continue;
      trouble.isTold = true;
      this.#warn(new RaftError(rule.code, textOf(finding)));
    }
    for (const [key, trouble] of this.#troubles) {
      if (found.has(key)) continue;
      trouble.missedCount += 1;
      if (!trouble.isTold || trouble.missedCount >= overLooks) this.#troubles.delete(key);
    }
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
    const isTold = refusals.has(key) || [...refusals.values()].includes(reason);
    refusals.set(key, reason);
    const [oldest = key] = refusals.keys();
    if (refusals.size > refusalsMax) refusals.delete(oldest);
    if (isTold) return;
    const who = peer === none ? address : `node ${peer} at ${address}`;
    const remedy = remedies[code] ?? "";
    this.#warn(new RaftError(code, `The connection with ${who} was refused: ${reason}.${remedy}`));
  }

  /** Holds `replica` weakly, since it may be closed long before the next look. */
  #keepLooking(replica: WeakRef<Watched>): void {
    const timer = this.#clock.setTimer(lookMs, () => {
      this.#calmCount = this.#troubles.size === 0 ? this.#calmCount + 1 : 0;
      const watched = replica.deref();
      if (watched === undefined) return;
      const isDue = this.#calmCount <= calmLooks || this.#calmCount % calmLooks === 0;
      if (isDue) this.#look(watched.status());
      if (!this.#hasEnded) this.#keepLooking(replica);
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
      `Node ${id} has begun a new group, without the keys, fences and past slots of the one that its ` +
      "peers belonged to. Give every member a disk that outlasts a deploy.";
    this.#warn(new RaftError("log_lost", message));
  }

  #onEvent(event: ReplicaEvent, replica: Watched): void {
    this.#calmCount = 0;
    if (event.kind === "peer-connected") this.#onConnected(event.peer);
    else if (event.kind === "removed") this.#end(replica.status());
    else if (event.kind === "failed") this.#end(replica.status(), event.error);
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
    this.#warn(new RaftError(code, textOf(finding), cause === undefined ? {} : { cause }));
  }
}

/** Strangers can make up any id. */
const refusalsMax = 256;

const idsRemedy = "Give each member an id of its own, and all the same list of addresses.";

const remedies: { readonly [Code in ErrorCode]?: string } = {
  unauthenticated: " Check the certificates and authorities of both sides.",
  malformed: " Only members may connect to this port: all with TLS, or all without.",
  stranger: ` ${idsRemedy}`,
};

function isAlive({ state }: ReplicaStatus): boolean {
  return state === "running" || state === "full";
}

function ruleOf({ code, severity, peers }: Finding, status: ReplicaStatus): Rule | undefined {
  if (severity === "info" || (severity === "warning" && onlyAsErrors.has(code))) return undefined;
  const rule = rules[code];
  if (status.forming !== undefined) {
    // Its instance tells what it waits for, and that it has met another group.
    const isWaiting = status.forming.phase !== "joined" && rule?.subject === noLeader.subject;
    return isWaiting || code === "different_groups" ? undefined : rule;
  }
  // It waits on purpose, as `different_groups` says.
  if (rule === noLeader && status.origin === undefined && status.apart.length > 0) return undefined;
  if (rule !== peerAway) return rule;
  const peer = status.peers.find(({ id }) => id === peers?.[0]);
  // Followers send one another nothing, so one that was connected has answered too.
  const isNew = peer?.heardAgoMs === undefined && (peer?.forMs ?? 0) >= status.runningMs - lookMs;
  return isNew ? peerNeverHeard : peerAway;
}

function textOf({ message, remedy }: Finding): string {
  return `${message} ${message.includes("wrong_recipient") ? idsRemedy : remedy}`.trimEnd();
}
