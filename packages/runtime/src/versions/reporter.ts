import { type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Applied } from "../api/replica.ts";
import { Alerts } from "../time/alerts.ts";
import { type CommandRegistry, type CommandReport, isReportedToLack } from "./registry.ts";
import type { PeerAnswer, PeerVersions } from "./peer-versions.ts";
import { addedWarning, lackedWarning } from "./words.ts";
import type { BackgroundTask } from "../time/background-task.ts";

/** How long to wait after a proposal has first failed, in milliseconds. */
const retryMs = 500;

/** Proposes `command`, and calls `reply` once. */
export function propose(
  { options, calls }: ComponentsWith<"calls">,
  command: Uint8Array,
  reply: (result: Applied | RaftError) => void,
): void {
  calls.proposals.submit(command, options.callTimeoutMs, {}, reply, reply);
}

/** Reports to `task` how a proposal has ended, and returns the pause before the next one. */
export function pauseAfter(result: Applied | RaftError, task: BackgroundTask): number {
  if (result instanceof RaftError) return task.fail(result, retryMs);
  task.clear();
  return 0;
}

type UsedComponents = ComponentsWith<"calls" | "members">;

/**
 * Keeps the log's reports true, so that they can speak for members that are down. A replica corrects its own
 * whenever it is wrong. It corrects that of a peer once for each answer: the peer may run Quorate 0.2.0, or
 * stop before it has reported.
 */
export class Reporter {
  readonly #registry: CommandRegistry;
  readonly #versions: PeerVersions;
  readonly #components: UsedComponents;
  /** The answers that the log has had. */
  readonly #logged = new WeakSet<PeerAnswer>();
  readonly #alerts = new Alerts<"difference">();
  /** The last reports among which that of this replica was right. */
  #checked: CommandRegistry["reports"] | undefined;
  /** Nothing is proposed before this time, and before this entry is applied. */
  #nextAt = Number.NEGATIVE_INFINITY;
  #nextIndex: LogIndex = none;

  constructor(registry: CommandRegistry, versions: PeerVersions, components: UsedComponents) {
    this.#registry = registry;
    this.#versions = versions;
    this.#components = components;
  }

  /** Whether a proposal is pending, or has failed a moment ago. */
  get isWaiting(): boolean {
    return this.#components.clock.now() < this.#nextAt;
  }

  /** Proposes what the log lacks. Call this only once the replica has caught up. */
  run(): void {
    const { node, clock } = this.#components;
    if (clock.now() < this.#nextAt || node.appliedIndex < this.#nextIndex) return;
    // A witness applies no commands, so it agrees to every version.
    const members = this.#components.members.withState();
    if (!members.includes(node.id)) return;
    const reports = new Map<NodeId, CommandReport | undefined>();
    const answers: PeerAnswer[] = [];
    if (this.#isOwnWrong()) {
      this.#warn(members);
      reports.set(node.id, { names: this.#registry.names, index: node.appliedIndex });
    }
    for (const id of members) {
      const answer = this.#versions.answerOf(id);
      if (answer === undefined || this.#logged.has(answer)) continue;
      const names = this.#newsOf(id, answer);
      if (names === undefined) this.#logged.add(answer);
      else {
        reports.set(id, { names, index: none });
        answers.push(answer);
      }
    }
    if (reports.size === 0) return;
    for (const id of this.#registry.reports.keys()) {
      if (!members.includes(id)) reports.set(id, undefined);
    }
    this.#nextAt = Number.POSITIVE_INFINITY;
    propose(this.#components, this.#registry.encodeReports(reports), (result) => {
      this.#nextAt =
        clock.now() + pauseAfter(result, this.#components.background.task("report-version"));
      if (result instanceof RaftError) return;
      this.#nextIndex = result.index;
      for (const answer of answers) this.#logged.add(answer);
    });
  }

  #isOwnWrong(): boolean {
    const { reports, names } = this.#registry;
    if (reports === this.#checked) return false;
    const reported = reports.get(this.#components.node.id)?.names;
    const isRight =
      reported?.size === names.size && names.isSubsetOf(reported) && this.#dropped().length === 0;
    if (isRight) this.#checked = reports;
    return !isRight;
  }

  /** The commands in use that this replica lacks, unknown to the log. */
  #dropped(): readonly string[] {
    const { names, uses } = this.#registry;
    const { id, appliedIndex } = this.#components.node;
    return [...uses]
      .filter(([name, index]) => index <= appliedIndex && !names.has(name))
      .map(([name]) => name)
      .filter((name) => !isReportedToLack(this.#registry, id, name));
  }

  /** The commands of `id`, if its report must change. About those in use, only its own report counts. */
  #newsOf(id: NodeId, answer: PeerAnswer): ReadonlySet<string> | undefined {
    const { reports, uses, names: own } = this.#registry;
    const reported = reports.get(id)?.names;
    if (reported === undefined) return answer.names;
    const kept = [...reported].filter(
      (name) => answer.names.has(name) || (answer.isPartial && !own.has(name)),
    );
    // A member that can report adds its new commands itself, and so learns that they are new.
    const names = new Set(answer.isPartial ? [...kept, ...answer.names] : kept);
    const differs = (name: string): boolean =>
      !uses.has(name) && names.has(name) !== reported.has(name);
    return [...names, ...reported].some(differs) ? names : undefined;
  }

  /** Says, once, how this version differs from the one that ran before. */
  #warn(members: readonly NodeId[]): void {
    if (this.#alerts.has("difference")) return;
    const { names, reports, uses, warn } = this.#registry;
    const before = reports.get(this.#components.node.id)?.names ?? names;
    const added = [...names].filter((name) => !before.has(name) && !uses.has(name));
    // A command that all have given up is history.
    const lacked = this.#dropped().filter((name) =>
      members.some((id) => reports.get(id)?.names.has(name) === true),
    );
    if (added.length + lacked.length === 0 || !this.#alerts.note("difference")) return;
    if (added.length > 0) warn?.(addedWarning(added));
    if (lacked.length > 0) warn?.(lackedWarning(lacked));
  }
}
