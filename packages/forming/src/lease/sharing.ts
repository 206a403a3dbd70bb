import { expected, type NodeId, RaftError } from "@quorate/core";
import type { Clock, InnerHost } from "@quorate/runtime";
import { backupTimes } from "../backup/limits.ts";
import { times } from "../rules/limits.ts";
import type { ClaimPlace } from "../rules/claim-history.ts";
import type { SeenMember } from "../rules/voters.ts";
import { decodeConfirmation, encodeLeaseMessage } from "./messages.ts";

/** What the check of a target needs from the leader. */
export interface SharingDeps extends Pick<InnerHost<never, unknown>, "ask"> {
  readonly clock: Clock;
  /** The checksum of the leader's setting for its target. */
  readonly setting: number | undefined;
  /** Called when a member has answered. */
  onAnswer(): void;
}

/** What a leader knows of one member's target. */
interface Check {
  /**
   * How many claims the leader had begun when the member connected, or at the last `reset`. Only a later claim
   * proves anything, since a clone of the target may have the earlier ones.
   */
  staleCount: number;
  /** Whether the member has found the claim, has not found it, or has failed to answer. Undefined until then. */
  verdict: "shared" | "differs" | "unreadable" | undefined;
  /** The checksum of the member's setting, from its last answer. */
  setting?: number | undefined;
  /** The latest question. */
  asked: { readonly claim: ClaimPlace; readonly at: number; hasFailed: boolean } | undefined;
}

/** The pause before a member that could not read its target is asked again, in milliseconds. It is empirical. */
const retryMs = 2000;

/**
 * Finds out, for one term of a leader, whether the voters have the same backup target as the leader. The leader
 * renews its lease by writing *claims*, which are numbered files, to the target. A voter that watched other
 * storage would see no renewals, and would start a second group while the first still serves. Equal *settings*
 * (paths or URLs) do not rule that out, as when a mount is missing.
 *
 * So this is a challenge and response, with a claim as the nonce: each member must find, in its own target, a
 * claim that the leader began after that member connected. The leader gives no further voter the right to take
 * over until `isShared`. It withdraws that right from all if a member's target `differs` or is `unreadable`. A
 * voter that is `unreadable` and silent does not count, since it may have died, and the others then need their
 * right.
 */
export class SharingCheck {
  readonly #deps: SharingDeps;
  readonly #checks = new Map<NodeId, Check>();
  /** How many claims the leader has begun to write. */
  #begunCount = 0;
  /** The `staleCount` of a member that has not connected since. */
  #staleCount = 0;
  /** The last claim that was written, and the `#begunCount` at which it began. */
  #latest: { readonly claim: ClaimPlace; readonly count: number } | undefined;
  /**
   * The members to check, as of the last poll: the other voters, the members that may still have a right to
   * take over (`needed`), and the learners with another setting.
   */
  #concerned: readonly SeenMember[] = [];

  constructor(deps: SharingDeps) {
    this.#deps = deps;
  }

  /** Whether every voter that answers has found a claim of this leader. */
  get isShared(): boolean {
    return this.#unproven.length === 0;
  }

  /** Whether a member can only be asked after a further claim. */
  get needsClaim(): boolean {
    return this.#unproven.some(
      ({ id }) => this.#checkOf(id).staleCount >= (this.#latest?.count ?? 0),
    );
  }

  /** Returns the members whose last answer was `verdict`. */
  withVerdict(verdict: Check["verdict"]): readonly SeenMember[] {
    return this.#concerned.filter(({ id }) => this.#checkOf(id).verdict === verdict);
  }

  /** The settings with which members have found a claim of this leader. */
  get settings(): readonly number[] {
    return this.withVerdict("shared").flatMap(({ id }) => this.#checkOf(id).setting ?? []);
  }

  /** The leader begins a claim. Call the returned function once that is written. */
  onClaim(): (claim: ClaimPlace) => void {
    const count = ++this.#begunCount;
    return (claim) => {
      this.#latest = { claim, count };
    };
  }

  /** The member `id` may have restarted with another target. A known difference counts until it answers. */
  onConnected(id: NodeId): void {
    const verdict = this.#checks.get(id)?.verdict === "differs" ? "differs" : undefined;
    this.#checks.set(id, { staleCount: this.#begunCount, verdict, asked: undefined });
  }

  /** The leader's own target may have changed, so all must be asked again. */
  reset(): void {
    this.#staleCount = this.#begunCount;
    for (const id of this.#checks.keys()) this.onConnected(id);
  }

  /** Takes note of the present `members`, and asks those that are due. */
  poll(members: readonly SeenMember[], needed: readonly NodeId[]): void {
    for (const id of this.#checks.keys()) {
      if (!members.some((member) => member.id === id)) this.#checks.delete(id);
    }
    this.#concerned = members.filter(
      (one) => !one.isLeader && (one.isVoter || needed.includes(one.id) || this.#beginsMove(one)),
    );
    const [latest, now] = [this.#latest, this.#deps.clock.now()];
    if (latest === undefined) return;
    for (const { id } of this.#unproven) {
      const check = this.#checkOf(id);
      const { asked, staleCount } = check;
      const isDue = asked?.claim !== latest.claim || (asked.hasFailed && now - asked.at >= retryMs);
      if (isDue && latest.count > staleCount) void this.#ask(id, check, latest.claim);
    }
  }

  /**
   * The members that answer, and have yet to find a claim. Those of 0.4.0 have no policy, and cannot be
   * asked.
   */
  get #unproven(): readonly SeenMember[] {
    return this.#concerned.filter(
      ({ id, isResponsive, policy }) =>
        isResponsive && policy !== undefined && this.#checkOf(id).verdict !== "shared",
    );
  }

  /**
   * Whether a learner has another setting for the target. It may lead soon, and the voters must have given up
   * their right to take over in the old target by then, since they may be gone.
   */
  #beginsMove({ targetSetting, isLeaving, hasEnded, silentMs }: SeenMember): boolean {
    const isOther = targetSetting !== undefined && targetSetting !== this.#deps.setting;
    return isOther && !isLeaving && !hasEnded && silentMs < times.dead;
  }

  #checkOf(id: NodeId): Check {
    return this.#checks.getOrInsertComputed(id, () => ({
      staleCount: this.#staleCount,
      verdict: undefined,
      asked: undefined,
    }));
  }

  async #ask(id: NodeId, check: Check, claim: ClaimPlace): Promise<void> {
    const asked = { claim, at: this.#deps.clock.now(), hasFailed: false };
    check.asked = asked;
    const answer = await this.#deps
      .ask(id, encodeLeaseMessage({ kind: "confirm", reads: claim }), 2 * backupTimes.call)
      .then(decodeConfirmation)
      .catch(expected);
    if (answer instanceof RaftError) {
      asked.hasFailed = true;
      check.verdict ??= "unreadable";
    } else {
      check.verdict = answer.hasFound === false ? "differs" : "shared";
      check.setting = answer.setting;
    }
    this.#deps.onAnswer();
  }
}
