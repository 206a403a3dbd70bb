import { expected, type NodeId, none, RaftError, type Term } from "@quorate/core";
import type { FormatStatus, MemberView } from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import { historyDefault, type HistoryLimits } from "../model/limits.ts";
import type { CompleteMemberOptions } from "./options.ts";

/** How long to wait before asking the members again, unless something happens, in milliseconds. */
const surveyMs = 500;

/**
 * Takes the group to the newest format that all its members understand, and sets the limits of its history.
 * Members are asked each time, since one may have gone back to an older version. All of them ask, so that
 * each can say whom the group waits for, but only the leader proposes. See docs/internals/upgrades.md.
 */
export class FormatUpgrader {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #options: CompleteMemberOptions;
  #waitsFor: FormatStatus["waitsFor"] = [];
  /** The term in which this member, as the leader, has made sure of the limits. */
  #limitedIn: Term = none;
  #isWorking = false;
  #hasWarned = false;
  /** Counts what happens in the group. */
  #eventCount = 0;
  /** How long to wait for an answer. Short at first: one is lost while its sender has yet to connect back. */
  #answerMs = surveyMs;

  constructor(group: Group, machine: StoreMachine, options: CompleteMemberOptions) {
    this.#group = group;
    this.#machine = machine;
    this.#options = options;
  }

  get waitsFor(): FormatStatus["waitsFor"] {
    return this.#isBehind ? this.#waitsFor : [];
  }

  /** Why a call has waited in vain for format 2, if a member is the reason. */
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

  /** What a call fails with whose wait has ended with `error`. The first refusal is also a warning. */
  explained(error: RaftError): RaftError {
    if (error.code !== "unavailable") return error;
    const refusal = this.refusal();
    if (refusal === undefined) return this.#group.diskRefusal() ?? error;
    if (!this.#hasWarned) this.#options.warn?.(refusal);
    this.#hasWarned = true;
    return refusal;
  }

  /** Call this when the leader, the members or the connections have changed. */
  observe(): void {
    this.#eventCount += 1;
    if (this.#group.ledTerm === none) this.#limitedIn = none;
    if (!this.#isWorking) void this.#work();
  }

  get #isBehind(): boolean {
    return !this.#group.isRejoining && this.#machine.format < this.#options.formatMax;
  }

  get #owesLimits(): boolean {
    const { history } = this.#options;
    const { ledTerm } = this.#group;
    const hasTarget =
      this.#machine.format > 1 && (history.countMax ?? history.bytesMax) !== undefined;
    return hasTarget && ledTerm !== none && ledTerm !== this.#limitedIn;
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    // Not from within the event of the replica.
    await Promise.resolve();
    while (this.#group.end === undefined && (this.#isBehind || this.#owesLimits)) {
      const eventCount = this.#eventCount;
      const isDone = await (this.#owesLimits ? this.#limit() : this.#upgrade()).catch(expected);
      if (isDone !== true && eventCount === this.#eventCount) await this.#group.sleep(surveyMs);
    }
    this.#isWorking = false;
  }

  /** Returns whether the group now uses a newer format. */
  async #upgrade(): Promise<boolean> {
    const group = this.#group;
    const { ledTerm } = group;
    // The log may have more members, or keys, than were applied so far.
    if (ledTerm !== none) await group.catchUp();
    if (!this.#isBehind) return true;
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
    const bytesMax = Math.min(historyDefault.bytesMax, group.historyRoom);
    const limits = this.#target({ ...historyDefault, bytesMax });
    await group.propose([{ kind: "upgrade", limits, format }]);
    return true;
  }

  /** The newest format that `member` agrees to; 0 if it does not say, and undefined if it need not. */
  async #newestOf({ id, incarnation }: MemberView, isBlank: boolean): Promise<number | undefined> {
    if (!this.#group.isLinkedTo(id)) return undefined;
    const answerMs = Math.min(this.#answerMs, this.#group.timeoutMs);
    const answer = await this.#group.ask(id, { kind: "format", ids: [] }, answerMs).catch(expected);
    if (!(answer instanceof RaftError)) return answer[0] ?? 0;
    if (answer.code === "unknown_message") return 1;
    if (answer.code === "deadline_exceeded") this.#answerMs = 2 * answerMs;
    // A new group must work with a bare majority, and whoever is absent has no keys that it could lose.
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
