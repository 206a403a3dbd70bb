import { expected, inSection, type NodeId, RaftError } from "@quorate/core";
import type { Activities } from "./activities.ts";
import type { Group } from "./group.ts";

/**
 * The longest that a closing member stays, in milliseconds. Most supervisors kill a process 30 s after its
 * signal.
 */
const stayMsMax = 25_000;
/**
 * By how many milliseconds the signals may differ that stop several processes together, as in a deploy. The
 * value is empirical. `test/departure.test.ts` fails with four times this value.
 */
const skewMs = 2000;
/**
 * The interval between two polls of the other members, and the timeout of each answer, in milliseconds. Both
 * values are empirical. `test/departure.test.ts` fails with a quarter of the value of `pollMs`.
 */
const pollMs = 100;
const answerMs = 5000;

/**
 * What a member reports of itself. `working` and `stopping` are explained at `Activity`. A member that is
 * `leaving` is about to close, and is the only one whose vote cannot be counted on. An answer has the index in
 * this list.
 */
const states = ["idle", "working", "stopping", "leaving"] as const;

/** The application that uses a member. */
export interface Application {
  /** A positive integer that identifies this process among all others. */
  readonly id: number;
  readonly activities: Activities;
}

/** What a departing member needs from the process in which it runs. */
interface MemberProcess {
  readonly warn: ((error: RaftError) => void) | undefined;
  readonly application: Application | undefined;
}

/** What is known of another member. It is `silent` until it first answers, and `gone` if it cannot be reached. */
interface Peer {
  state: (typeof states)[number] | "silent" | "gone";
  /** The id of its application, or 0 if it has none. */
  application: number;
  /** When its oldest work in progress began, by this member's clock. */
  workingSince: number;
  /** Until when it may need a majority, by this member's clock. */
  needsUntil: number;
}

/**
 * The graceful shutdown of a member. If all processes of a group are stopped together, the idle ones would exit
 * first, and take the majority from one that is still finishing a job or holds a lock. That work would be cut
 * short. So a closing member stays in the group, and votes, while another member needs it for a majority. This
 * class both polls the others for what they are doing, and answers their polls. It only delays the close, so a
 * wrong answer can cost time or cut work short, but cannot affect the safety of Raft.
 *
 * A member begins to leave once it has finished its own work and revoked its leases. It reports that it is
 * leaving before it polls, so two closing members never count on each other's vote. A member that is leaving
 * needs no majority, so closing members never wait for each other. The member closes as soon as its vote is of
 * no use: nobody needs a majority, the members that stay are a majority without it, or they are none even with
 * it. It also closes after `stayMsMax`, with a warning.
 *
 * A peer that dies needs nothing. If a peer's event loop is blocked, its last answer counts while it is
 * connected. A peer that has never answered is waited for 2 s, and its vote is not counted on. A peer that is
 * not stopping at all cannot be told from one whose signal handler awaits its work before it closes the store.
 * So the peer's present work is waited for, but no later work.
 *
 * How long `close()` waits depends on the other member:
 *
 * - If it is stopping a job, ending a task of `lead` or closing its store: until that is finished, and 2 s
 *   more. A member in the same process is waited for only in this case.
 * - If it is running a job, or holds a lock: until the run or the lock ends, and 2 s more. Work that begins
 *   more than 2 s after the call of `close()` does not count.
 * - If it is idle: for 2 s, in case its own signal is late. It counts as idle if it only has a role from
 *   `lead`, a presence from `join`, a watch, a lease, or a lock from `lock` with `timeoutMs: Infinity`.
 * - If it is a server without an application, has closed or is not connected: not at all.
 */
export class Departure {
  readonly #group: Group;
  readonly #process: MemberProcess;
  readonly #peers = new Map<NodeId, Peer>();
  /** When this member began to leave. */
  #since: number | undefined;
  #leaving: Promise<void> | undefined;

  constructor(group: Group, process: MemberProcess) {
    this.#group = group;
    this.#process = process;
  }

  /**
   * Closes the replica once no other member needs it, or the time limit has passed. Safe to call
   * again.
   */
  leave(): Promise<void> {
    return (this.#leaving ??= this.#leave());
  }

  /**
   * Answers the poll of a member that is leaving, with three numbers: the index of this member's state in
   * `states`, the id of its application, and for how many milliseconds its oldest work has been in progress.
   */
  answer(): number[] {
    const { id = 0, activities } = this.#process.application ?? {};
    const now = this.#group.clock.now();
    const workingSince = activities?.workingSince;
    let state: (typeof states)[number] = workingSince === undefined ? "idle" : "working";
    if (activities?.isStopping === true) state = "stopping";
    if (this.#since !== undefined) state = "leaving";
    return [states.indexOf(state), id, Math.floor(now - (workingSince ?? now))];
  }

  /** Call this when the replica has ended, for whatever reason. */
  stop(): void {
    this.#process.application?.activities.end();
  }

  async #leave(): Promise<void> {
    const group = this.#group;
    const leaving = group.leave();
    if (leaving !== undefined) await leaving;
    const since = (this.#since = group.clock.now());
    while (group.end === undefined && this.#isVoter && this.#refreshPeers(since)) {
      const pause = group.sleep(pollMs);
      const asked = [...this.#peers].map(([id, peer]) => this.#ask(id, peer));
      await Promise.race([pause, Promise.all(asked)]);
      const needingMajority = this.#needingMajority(since);
      if (needingMajority.length === 0 || !this.#isDecisive) break;
      if (group.clock.now() - since >= stayMsMax) {
        this.#process.warn?.(overstayed(group.node.id, needingMajority));
        break;
      }
      await pause;
    }
    await group.replica.close();
  }

  /** Brings `#peers` up to date with the configuration. Returns whether the group has other members. */
  #refreshPeers(since: number): boolean {
    const { id: own, confState } = this.#group.node;
    const ids = new Set([...confState.voters, ...confState.votersOutgoing, ...confState.learners]);
    ids.delete(own);
    for (const id of this.#peers.keys()) if (!ids.has(id)) this.#peers.delete(id);
    for (const id of ids) {
      if (this.#peers.has(id)) continue;
      this.#peers.set(id, {
        state: "silent",
        application: 0,
        workingSince: since,
        needsUntil: since,
      });
    }
    return ids.size > 0;
  }

  /** Polls one peer. If the peer is slow to answer, its last answer stands, since work may block its event loop. */
  async #ask(id: NodeId, peer: Peer): Promise<void> {
    const group = this.#group;
    const answer = await group.ask(id, { kind: "activity", ids: [] }, answerMs).catch(expected);
    if (answer instanceof RaftError) {
      if (answer.code === "unavailable") peer.state = "gone";
      // An older version does not know the question, and counts as idle. After any other error, nothing more
      // changes.
      if (answer.code !== "malformed" && answer.code !== "unknown_message") return;
    }
    const [state = 0, application = 0, workedMs = 0] = answer instanceof RaftError ? [] : answer;
    peer.state = states[state] ?? "idle";
    peer.application = application;
    peer.workingSince = group.clock.now() - workedMs;
  }

  /** The members that need a majority, or soon may. */
  #needingMajority(since: number): NodeId[] {
    const now = this.#group.clock.now();
    const own = this.#process.application?.id;
    const needs = (peer: Peer): boolean => {
      const { state, application, workingSince } = peer;
      if (state === "gone" || state === "leaving") return false;
      // Another process may have got the same signal, and be about to stop too. That does not hold for a member
      // in this process, since a program closes its members in its own order.
      const mayStopToo = state === "silent" || (application !== 0 && application !== own);
      // A peer that still begins new work after `skewMs` is not about to stop.
      const finishes = mayStopToo && state === "working" && workingSince < since + skewMs;
      if (finishes || state === "stopping") peer.needsUntil = now + skewMs;
      return now < peer.needsUntil || (mayStopToo && now < since + skewMs);
    };
    return [...this.#peers].filter(([, peer]) => needs(peer)).map(([id]) => id);
  }

  get #isVoter(): boolean {
    const { id, confState } = this.#group.node;
    return confState.voters.includes(id) || confState.votersOutgoing.includes(id);
  }

  /** Whether this member's vote matters: there is a majority with it, but none that is sure to stay without it. */
  get #isDecisive(): boolean {
    const { node } = this.#group;
    const hasMajority = (counts: (id: NodeId) => boolean): boolean =>
      this.#group.agreed((id) => Number(counts(id))) > 0;
    const stateOf = (id: NodeId): Peer["state"] =>
      id === node.id ? "leaving" : (this.#peers.get(id)?.state ?? "silent");
    return (
      hasMajority((id) => stateOf(id) !== "gone") &&
      !hasMajority((id) => ["idle", "working", "stopping"].includes(stateOf(id)))
    );
  }
}

function overstayed(own: NodeId, needingMajority: readonly NodeId[]): RaftError {
  return inSection(
    "an-instance-does-not-shut-down-gracefully",
    new RaftError(
      "deadline_exceeded",
      `node ${own} has waited ${stayMsMax / 1000} s for the work of node ${needingMajority.join(" and ")}, and ` +
        "now leaves: without a majority, that work is cut short. Keep a majority running, end work " +
        "sooner, or use store.lead instead of a lock that is never released",
    ),
  );
}
