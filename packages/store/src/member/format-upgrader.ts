import { expected, type NodeId, none, RaftError, type Term } from "@quorate/core";
import { Alerts, type FormatStatus, type MemberView } from "@quorate/runtime";
import { BackgroundTaskRunner } from "../group/background-task-runner.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import { historyDefault, type HistoryLimits } from "../model/limits.ts";
import type { CompleteMemberOptions } from "./options.ts";
import { PeerFormats } from "../group/peer-formats.ts";

/**
 * How long to wait before asking the members again, in milliseconds. An event in the group ends the
 * wait early.
 */
const pollMs = 500;

/**
 * Upgrades the group to the newest format that all its members understand, and sets the limits of
 * the history. See docs/internals/membership.md.
 *
 * The members are asked anew for each attempt, since one may have gone back to an older version.
 * Every member asks, so that each can report whom the group waits for, but only the leader
 * proposes.
 *
 * A pass is due while the group's format is older than `formatMax`, or while this member leads and has
 * not yet checked the limits in its term.
 */
export class FormatUpgrader {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #options: CompleteMemberOptions;
  readonly #peers: PeerFormats;
  readonly #runner: BackgroundTaskRunner;
  readonly #alerts = new Alerts<"refusal">();
  #waitsFor: FormatStatus["waitsFor"] = [];
  /**
   * The term in which this member, as the leader, has checked the limits of the history and set
   * them if necessary.
   */
  #limitedIn: Term = none;
  /**
   * Counts the calls of `observe`, so that an attempt can tell whether the group changed while it
   * ran.
   */
  #eventCount = 0;

  constructor(group: Group, machine: StoreMachine, options: CompleteMemberOptions) {
    this.#group = group;
    this.#machine = machine;
    this.#options = options;
    this.#peers = new PeerFormats(group, pollMs);
    this.#runner = new BackgroundTaskRunner(group, {
      name: "upgrade-format",
      dueAt: () => (this.#isBehind() || this.#owesLimits() ? -Infinity : Infinity),
      pass: () => this.#pass(),
      retryMs: pollMs,
    });
  }

  get waitsFor(): FormatStatus["waitsFor"] {
    return this.#isBehind() ? this.#waitsFor : [];
  }

  /**
   * Returns the error for a call that has waited in vain for format 2, if a particular member holds
   * the group back. Otherwise returns undefined.
   */
  refusal(): RaftError | undefined {
    if (this.#machine.format > 1 || this.#group.isRejoining) return undefined;
    const { formatMax } = this.#options;
    const old = this.waitsFor.filter(({ newest }) => newest === 1).map(({ id }) => id);
    if (formatMax === 1) old.push(this.#group.node.id);
    if (old.length > 0) {
      const remedy = `upgrade node ${old.join(" and ")}, or start it without a limit on the format`;
      return new RaftError("unsupported_version", `the group still uses format 1: ${remedy}`);
    }
    const silent = this.waitsFor
      .flatMap(({ id, newest }) => (newest === 0 ? id : []))
      .join(" and ");
    if (silent === "" || this.#group.node.leader === none) return undefined;
    const reason = `the group still uses format 1, and waits for node ${silent}: start it, or remove it`;
    return new RaftError("unavailable", reason);
  }

  /**
   * Returns the error for a call whose wait has ended with `error`. A plain `unavailable` is
   * replaced by its cause, if that is a member which holds back the format, or a full disk. The
   * first refusal because of the format is also given as a warning.
   */
  explained(error: RaftError): RaftError {
    if (error.code !== "unavailable") return error;
    const refusal = this.refusal();
    if (refusal === undefined) return this.#group.diskRefusal() ?? error;
    if (this.#alerts.note("refusal")) this.#options.warn?.(refusal);
    return refusal;
  }

  /** Call this when the leader, the members or the connections have changed. */
  observe(): void {
    this.#eventCount += 1;
    if (this.#group.ledTerm === none) this.#limitedIn = none;
    this.#runner.plan();
  }

  #isBehind(): boolean {
    return !this.#group.isRejoining && this.#machine.format < this.#options.formatMax;
  }

  #owesLimits(): boolean {
    const { history } = this.#options;
    const { ledTerm } = this.#group;
    const hasTarget =
      this.#machine.format > 1 && (history.countMax ?? history.bytesMax) !== undefined;
    return hasTarget && ledTerm !== none && ledTerm !== this.#limitedIn;
  }

  async #pass(): Promise<boolean> {
    const eventCount = this.#eventCount;
    const isDone = await (this.#owesLimits() ? this.#limit() : this.#upgrade()).catch(expected);
    if (eventCount !== this.#eventCount) return true;
    if (isDone instanceof RaftError) throw isDone;
    return isDone;
  }

  /** Makes one attempt to upgrade, and returns whether the group now uses a newer format. */
  async #upgrade(): Promise<boolean> {
    const group = this.#group;
    const { ledTerm } = group;
    // The leader catches up first, because the log may have more members or keys than it has
    // applied.
    if (ledTerm !== none) await group.catchUp();
    if (!this.#isBehind()) return true;
    const { isBlank } = this.#machine;
    const { index, members } = group.replica.members.list();
    const said = new Map<NodeId, number>();
    const hear = async (member: MemberView): Promise<void> => {
      const newest = await this.#newestOf(member, isBlank);
      if (newest !== undefined) said.set(member.id, newest);
    };
    await Promise.all(members.map(hear));
    const { formatMax } = this.#options;
    this.#waitsFor = members
      .map(({ id }) => ({ id, newest: said.get(id) ?? formatMax }))
      .filter(({ newest }) => newest < formatMax);
    const ofMajority = group.agreed((id) => said.get(id) ?? 0);
    const format = Math.min(formatMax, ofMajority, ...said.values());
    const isSame = group.ledTerm === ledTerm && group.replica.members.list().index === index;
    if (ledTerm === none || !isSame || format <= this.#machine.format) return false;
    const bytesMax = Math.min(historyDefault.bytesMax, group.affordableHistoryBytes);
    const limits = this.#target({ ...historyDefault, bytesMax });
    await group.propose([{ kind: "upgrade", limits, format }]);
    return true;
  }

  /**
   * Asks a member for the newest format that it agrees to. Returns 0 if the member does not answer,
   * and undefined if the group need not wait for its answer.
   */
  async #newestOf({ id, incarnation }: MemberView, isBlank: boolean): Promise<number | undefined> {
    if (!this.#group.isLinkedTo(id)) return undefined;
    const answer = await this.#peers.ask(id);
    if (!(answer instanceof RaftError)) return answer.agreed;
    if (answer.code === "unknown_message") return 1;
    // A new group must work with a bare majority, and an absent member has no keys yet that it
    // could lose.
    const isAbsent = answer.code === "unavailable";
    return isAbsent && (isBlank || incarnation === undefined) ? undefined : 0;
  }

  async #limit(): Promise<boolean> {
    const { ledTerm } = this.#group;
    await this.#group.catchUp();
    const { history } = this.#machine.figures();
    const limits = this.#target(history);
    if (limits.countMax !== history.countMax || limits.bytesMax !== history.bytesMax) {
      await this.#group.propose([{ kind: "limit-history", limits }]);
    }
    this.#limitedIn = ledTerm;
    return true;
  }

  #target(otherwise: HistoryLimits): HistoryLimits {
    const { countMax = otherwise.countMax, bytesMax = otherwise.bytesMax } = this.#options.history;
    return { countMax, bytesMax };
  }
}
