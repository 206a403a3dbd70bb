import { expected, none, RaftError } from "@quorate/core";
import { retrying, type Scope } from "@quorate/runtime";
import { type Question, questionLeaseCountMax } from "../format/question.ts";
import type { Group } from "../group/group.ts";
import type { LeaseId } from "../model/keys.ts";
import type { Checkpoints } from "./checkpoints.ts";
import { lastRenewedAt, type LeaseTimes } from "./times.ts";

/**
 * The leader's answers about a lease. A lease that is alive is reported as `lasts` plus the
 * milliseconds that it has left.
 */
const verdicts = { over: 0, askAgain: 1, lasts: 2 } as const;
/** How long to wait before asking again, in milliseconds. */
const retryMs = 20;
/** How many calls may wait for the leader. */
const pendingCountMax = 65_536;

type Kind = "renew" | "look";

/**
 * The leases about which this member asks the leader in one iteration of the event loop. `answer` has a verdict
 * for each id, or is empty if the leader did not answer.
 */
interface Batch {
  readonly ids: LeaseId[];
  readonly answer: Promise<readonly number[]>;
}

/**
 * Renews leases and finds out how long they have left, usually without writing to the log. This
 * class both asks the leader and answers the questions of other members.
 *
 * A renewal takes two round trips among the members. One from a client of a server takes a third, to read
 * the access rules.
 */
export class Renewals {
  readonly #group: Group;
  readonly #times: LeaseTimes;
  readonly #checkpoints: Checkpoints;
  readonly #open = new Map<Kind, Batch>();
  /** The functions that end the wait of each batch that has been sent. */
  readonly #asked = new Set<(answer: readonly number[]) => void>();
  /** The functions that end the wait of each batch that has not been sent yet. */
  readonly #unsent = new Set<(answer: readonly number[]) => void>();
  #pendingCount = 0;

  constructor(group: Group, times: LeaseTimes, checkpoints: Checkpoints) {
    this.#group = group;
    this.#times = times;
    this.#checkpoints = checkpoints;
  }

  /**
   * Asks the leader to renew a lease, or only to look at it. Resolves with the milliseconds that
   * the lease has left, or with undefined if it has ended.
   */
  async ask(kind: Kind, id: LeaseId, scope: Scope): Promise<number | undefined> {
    if (this.#pendingCount >= pendingCountMax) {
      throw new RaftError("busy", `${pendingCountMax} renewals wait for the leader`);
    }
    const what = "a leader: is a majority of the group running?";
    this.#pendingCount += 1;
    try {
      while (this.#group.end === undefined) {
        const { ids, answer } = this.#batch(kind);
        const place = ids.push(id) - 1;
        const verdict = (await scope.wait(what, answer))[place] ?? verdicts.askAgain;
        if (verdict === verdicts.over) return undefined;
        if (verdict >= verdicts.lasts) return verdict - verdicts.lasts;
        await scope.wait(what, this.#group.sleep(retryMs, retrying));
      }
      throw this.#group.end;
    } finally {
      this.#pendingCount -= 1;
    }
  }

  /** Gives up the batches that have been sent, because the former leader may never answer them. */
  onLeaderChanged(): void {
    for (const giveUp of this.#asked) giveUp([]);
  }

  /** Gives up all batches. Call this when the member has ended. */
  stop(): void {
    for (const giveUp of [...this.#unsent, ...this.#asked]) giveUp([]);
  }

  /** Answers a question about leases. */
  async answer({ kind, ids }: Question): Promise<number[]> {
    const group = this.#group;
    const times = this.#times;
    const now = group.clock.now();
    if (kind === "age") return ids.map((id) => times.ageOf(id, now));
    if (kind !== "look") for (const id of ids) times.note(id, now);
    const { ledTerm } = group;
    const { confIndex } = group.node;
    if (kind === "note" || ledTerm === none) return [];
    if (kind === "renew") await group.poll({ kind: "note", ids }, () => true);
    // This linearizable read must come after the poll. It proves that any later leader is elected
    // only after a majority has noted the renewal.
    await group.catchUp();
    if (kind === "renew" && group.ledTerm === ledTerm) await this.#checkpoints.clear(ids, now);
    if (group.ledTerm !== ledTerm || group.node.confIndex !== confIndex) return [];
    return ids.map((id) => {
      const timing = times.get(id);
      if (timing === undefined) return verdicts.over;
      if (timing.doomedIn === ledTerm) return verdicts.askAgain;
      const ageMs = kind === "renew" ? 0 : Math.floor(group.clock.now() - lastRenewedAt(timing));
      return verdicts.lasts + Math.max(0, timing.ttlMs - ageMs);
    });
  }

  #batch(kind: Kind): Batch {
    const open = this.#open.get(kind);
    if (open !== undefined && open.ids.length < questionLeaseCountMax) return open;
    const ids: LeaseId[] = [];
    const answer = new Promise<readonly number[]>((resolve) => {
      this.#unsent.add(resolve);
      this.#group.clock.defer(() => {
        this.#unsent.delete(resolve);
        if (this.#open.get(kind)?.ids === ids) this.#open.delete(kind);
        void this.#send({ kind, ids }, resolve);
      });
    });
    this.#open.set(kind, { ids, answer });
    return { ids, answer };
  }

  async #send(question: Question, resolve: (answer: readonly number[]) => void): Promise<void> {
    const { leader } = this.#group.node;
    this.#asked.add(resolve);
    const answer = leader === none ? [] : await this.#group.ask(leader, question).catch(expected);
    this.#asked.delete(resolve);
    // The leader has checked only its own right to acknowledge.
    resolve(answer instanceof RaftError || this.#group.isHeldBack ? [] : answer);
  }
}
