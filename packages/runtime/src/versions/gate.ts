import {
  type ConfState,
  type LogIndex,
  type NodeId,
  none,
  type RaftError,
  type Term,
} from "@quorate/core";
import type { Call } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { DatabaseStatus, FormatStatus } from "../api/status.ts";
import { decodeSessionCommand } from "../sessions/command.ts";
import { encodeAbilities } from "./codec.ts";
import { type CommandRegistry, isReportedToLack } from "./registry.ts";
import { Reporter } from "./reporter.ts";
import { PeerVersions } from "./peer-versions.ts";
import { Upgrader } from "./upgrader.ts";
import { lackRefusal, voterRefusal } from "./words.ts";

type UsedComponents = ComponentsWith<"peers" | "calls" | "members">;

/**
 * Keeps a command or a format out of the log while a member lacks it, since that member would stop at the
 * entry. The caller's replica checks, and so does the leader: either may run a Quorate that does not.
 *
 * A command passes unless a member is in one of these cases:
 *
 * - The member says that it lacks the command. The command is refused if it is unused, or the log reports
 *   that lack. Otherwise it waits until the member reports or stops, and is refused after 2 s.
 * - The member has just connected, and not answered. A command that is unused, or that the member is reported
 *   to lack, waits up to 2 s, and is then treated as if the member were down.
 * - The member is down, and is reported to lack the command, which is then refused.
 *
 * The leader also refuses a command that came with a step of the schema until that step has run, and lets a step
 * wait for a switch of the format that is about to happen.
 */
export class CommandGate {
  readonly #registry: CommandRegistry;
  readonly #components: UsedComponents;
  readonly #versions: PeerVersions;
  readonly #reporter: Reporter;
  readonly #upgrader: Upgrader;
  /** The term of the last applied entry. */
  #appliedTerm: Term;
  /** The last term in which this replica has caught up, and acted on that. */
  #reviewedTerm: Term = none;
  /** What was committed when this replica first knew its leader's log. It has caught up at this entry. */
  #startIndex: LogIndex | undefined;
  /** While every member has all commands of this one, and so none is looked at: what that rests on. */
  #open: { readonly reports: object; readonly confState: ConfState } | undefined;

  constructor(registry: CommandRegistry, components: UsedComponents) {
    const { node } = components;
    const { appliedIndex, snapshot } = node;
    // In an idle group, nothing more is applied.
    const [last = snapshot] =
      appliedIndex > (snapshot?.index ?? none) ? node.entries(appliedIndex, appliedIndex) : [];
    this.#appliedTerm = last?.term ?? none;
    this.#registry = registry;
    registry.restoredIndex = () => components.members.membership.table.restoredIndex;
    this.#components = components;
    this.#versions = new PeerVersions(registry, components, () => {
      this.#open = undefined;
      this.#review();
    });
    this.#reporter = new Reporter(registry, this.#versions, components);
    this.#upgrader = new Upgrader(registry, this.#versions, components);
  }

  get format(): FormatStatus {
    return this.#upgrader.status;
  }

  get database(): DatabaseStatus | undefined {
    return this.#registry.database?.();
  }

  /** See `ReplicaStatus.failedStep`. */
  get failedStep(): string | undefined {
    const step = this.#registry.pendingStep;
    return step?.hasFailed === true ? step.text : undefined;
  }

  /** Whether it waits for ticks: to ask a peer again, or to propose once more. */
  get isBusy(): boolean {
    return this.#versions.isAsking || this.#reporter.isWaiting || this.#upgrader.isWaiting;
  }

  /** Why `command` must not be handed over, or that it is too early to say; undefined if it may. */
  check(command: Uint8Array): RaftError | "wait" | undefined {
    const isLeader = this.#components.node.role === "leader";
    // A new leader may have reports in its log that it has yet to apply.
    if (isLeader && !this.#isCurrent) return "wait";
    if (this.#upgrader.holdsBack(command)) return "wait";
    // A follower may not have applied a step yet that has run.
    const step = isLeader ? this.#registry.pendingStep : undefined;
    if (this.#isOpen && step === undefined) return undefined;
    const name = this.#nameOf(command);
    if (name === undefined) return undefined;
    const members = this.#components.members.withState();
    const verdicts = members.map((id) => this.#verdict(id, name));
    if (verdicts.some((verdict) => verdict !== "has")) {
      return verdicts.includes("wait") || !this.#isCurrent ? "wait" : this.#refusal(name);
    }
    return name === step?.name && this.#upgrader.isExpected ? "wait" : step?.refusalOf(name);
  }

  /** The refusal of `command`, if this replica itself lacks it. */
  ownRefusalOf(command: Uint8Array): RaftError | undefined {
    const name = this.#nameOf(command);
    return name === undefined || this.#registry.names.has(name) ? undefined : this.#refusal(name);
  }

  /**
   * Why the learner `id` must not become a voter, or that it is too early to say; undefined if it may. One
   * that cannot read the state acknowledges the log before it stops, and a majority might then depend on it.
   */
  checkVoter(id: NodeId): RaftError | "wait" | undefined {
    const { format, migrations } = this.#registry;
    if (format === 1 && migrations.size === 0) return undefined;
    if (!this.#components.members.withState().includes(id)) return undefined;
    const answer = this.#versions.answerOf(id);
    if (answer === undefined) return "wait";
    if (answer.formatNewest < format) return voterRefusal(id, `format ${format}`, "Quorate");
    const name = [...migrations].find((each) => !answer.names.has(each));
    return name === undefined
      ? undefined
      : voterRefusal(id, `the migration ${name}`, "the program");
  }

  /** An entry of `term` was applied, or a snapshot restored that ends with one. */
  onApplied(term: Term): void {
    this.#appliedTerm = term;
  }

  onTicks(): void {
    this.#versions.onTicks();
    this.#review();
  }

  /** The state machine has applied more. */
  observe(): void {
    const { term } = this.#components.node;
    if (this.#reviewedTerm !== term && this.#isCurrent) this.#review();
  }

  onConnected(peer: NodeId): void {
    this.#open = undefined;
    this.#versions.onConnected(peer);
  }

  onDisconnected(peer: NodeId): void {
    this.#open = undefined;
    this.#versions.onDisconnected(peer);
  }

  onCall(from: NodeId, { requestId }: Call): void {
    this.#components.peers.requests.answer(from, requestId, encodeAbilities(this.#registry));
  }

  /** Whether this replica has applied all that earlier leaders have committed. */
  get #isCurrent(): boolean {
    const { term, leader } = this.#components.node;
    return leader !== none && this.#appliedTerm === term;
  }

  get #isOpen(): boolean {
    const open = this.#open;
    return (
      open?.reports === this.#registry.reports && open.confState === this.#components.node.confState
    );
  }

  #review(): void {
    const { node } = this.#components;
    if (!this.#isOpen) {
      const { names, reports } = this.#registry;
      const { confState } = node;
      const hasAll = (id: NodeId): boolean =>
        [...names].every((name) => this.#verdict(id, name) === "has");
      this.#open = this.#components.members.withState().every(hasAll)
        ? { reports, confState }
        : undefined;
    }
    if (!this.#isCurrent) return;
    this.#startIndex ??= node.commitIndex;
    if (node.appliedIndex >= this.#startIndex) {
      this.#reviewedTerm = node.term;
      this.#reporter.run();
      this.#upgrader.run();
    }
    // Commands that had to wait may pass now, or be refused.
    this.#components.calls.proposals.retry();
  }

  /** What a member says itself counts; else what the log says. Without either, it holds up nothing. */
  #verdict(id: NodeId, name: string): "has" | "lacks" | "wait" {
    const { names, uses } = this.#registry;
    if (id === this.#components.node.id) return names.has(name) ? "has" : "lacks";
    const isReported = isReportedToLack(this.#registry, id, name);
    const isInUse = uses.has(name) && !isReported;
    const mayWait = this.#versions.isRecent(id);
    const answer = this.#versions.answerOf(id);
    if (answer === undefined) {
      if (mayWait && !isInUse) return "wait";
      return isReported ? "lacks" : "has";
    }
    if (answer.names.has(name) || (answer.isPartial && !names.has(name))) return "has";
    // Most likely it is about to stop at an earlier use, and then the command goes on without it.
    return isInUse && mayWait ? "wait" : "lacks";
  }

  #refusal(name: string): RaftError {
    const { id: own } = this.#components.node;
    const ids = new Set([own, ...this.#components.members.withState()].sort((a, b) => a - b));
    const lacking = [...ids].filter((id) => this.#verdict(id, name) === "lacks");
    const absent = lacking.filter((id) => id !== own && !this.#versions.isConnected(id));
    return lackRefusal(name, lacking, absent, this.#registry.uses.has(name));
  }

  #nameOf(bytes: Uint8Array): string | undefined {
    const command = decodeSessionCommand(bytes);
    return "command" in command ? this.#registry.nameOf(command.command) : undefined;
  }
}
