import { type NodeId, RaftError } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import {
  type Clock,
  type Companion,
  type CompanionHost,
  type InnerCompanion,
  innerOf,
  loadObserver,
  passive,
  type ReplicaObserver,
  type ReplicaStatus,
  withHandover,
} from "@quorate/runtime";
import { FormingWords, sharedKinds } from "./forming-words.ts";
import { Journal } from "./journal.ts";
import { GroupPoller, type Viewer } from "./poller.ts";
import {
  decodeReportQuestion,
  encodeReport,
  encodeReportQuestion,
  isReportQuestion,
  type MemberReport,
  type ReportQuestion,
} from "./report.ts";

/** What an overview uses of its replica. */
type OverviewDeps = Pick<CompanionHost<never, unknown>, "replica" | "node" | "ask">;

/** How long a question that is passed on stays open, in milliseconds: less than the asker waits. */
const passedOnMs = 4000;

/**
 * Lets one member show its whole group, at `GET /v1/group`. Start a replica with what `companion` and
 * `observer` return, and give the overview to `createHttpServer`. Members without one are shown as unseen.
 *
 * The options of the replica are `companion: overview.companion(store.companion)` and
 * `observer: overview.observer(metrics.observer)`. Both arguments are optional.
 */
export class GroupOverview {
  readonly #clock: Clock;
  readonly #journal: Journal;
  #started: { readonly deps: OverviewDeps; readonly poller: GroupPoller } | undefined;
  #status: (() => ReplicaStatus) | undefined;

  constructor(clock: Clock = new NodeClock()) {
    this.#clock = clock;
    this.#journal = new Journal(clock);
  }

  /**
   * Returns the companion to start the replica with. The companion `other` gets all questions whose
   * first byte is not 127.
   */
  companion<Query, Answer>(other?: Companion<Query, Answer>): Companion<Query, Answer> {
    const inner: InnerCompanion<Query, Answer> | undefined = other;
    const companion: InnerCompanion<Query, Answer> = {
      awaitsCommits: inner?.awaitsCommits ?? false,
      start: (deps) => {
        this.#start(deps);
        inner?.start(deps);
      },
      answer: (request) =>
        isReportQuestion(request) ? this.#answer(request) : (inner?.answer(request) ?? refuse()),
      ...(inner?.checkVoter && { checkVoter: inner.checkVoter.bind(inner) }),
      witnessRefusal: inner?.witnessRefusal,
      stop: () => inner?.stop(),
      onReplacing: () => inner?.onReplacing?.(),
      onReplaced: (isSameGroup) => {
        const { deps, poller } = this.#running;
        this.#journal.noteNewId(deps.node.id, isSameGroup);
        poller.renew(deps.node.id);
        inner?.onReplaced?.(isSameGroup);
      },
      ...(inner?.format && { format: inner.format.bind(inner) }),
    };
    return companion;
  }

  /**
   * Returns the observer to start the replica with. The observer `other` receives all measurements
   * as well.
   */
  observer(other: ReplicaObserver = {}): ReplicaObserver {
    const load = this.#journal.measureLoad();
    return loadObserver(() => load, other);
  }

  /**
   * Connects this overview to a server; `createHttpServer` calls it. From now on, reports use
   * `status`, which also knows the server's certificates. Returns the function that subscribes a
   * viewer to the group. Throws `invalid_options` if no replica was started with the companion.
   */
  serve(status: () => ReplicaStatus): (viewer: Viewer) => () => void {
    const { poller } = this.#running;
    this.#status = status;
    return (viewer) => poller.view(viewer);
  }

  get #running(): { readonly deps: OverviewDeps; readonly poller: GroupPoller } {
    if (this.#started !== undefined) return this.#started;
    throw new RaftError("invalid_options", "start the replica with the companion of the overview");
  }

  #start(deps: OverviewDeps): void {
    const { replica, node } = deps;
    const isInstance = innerOf(replica).life !== undefined;
    const words = isInstance ? new FormingWords(() => replica.status(), node.confState) : undefined;
    const poller = new GroupPoller(replica.id, {
      clock: this.#clock,
      ask: (to, question, timeoutMs) => {
        const via = words && goBetween(deps, to);
        const request = encodeReportQuestion(
          via === undefined ? question : { ...question, of: to },
        );
        return deps.ask(via ?? to, request, timeoutMs);
      },
      report: (question) => this.#report(question),
    });
    this.#started = { deps, poller };
    replica.subscribe(
      passive((event) => {
        if (!this.#journal.note(replica.id, withHandover(event, replica), words)) return;
        // After these, the process may not live to see another poll.
        if (event.kind === "failed" || event.kind === "removed") poller.show();
        else poller.hurry();
      }),
    );
  }

  #report(question: ReportQuestion): MemberReport {
    const { replica } = this.#running.deps;
    // A replica that was started without the observer pays for no measurements until somebody looks.
    if (!this.#journal.measuresLoad) innerOf(replica).observe?.(this.observer());
    const status = this.#status?.() ?? replica.status();
    return this.#journal.report(question, status, replica.members.list().members);
  }

  async #answer(request: Uint8Array): Promise<Uint8Array> {
    try {
      const { of, ...question } = decodeReportQuestion(request);
      if (of === undefined) return encodeReport(forOthers(this.#report(question)));
      return await this.#running.deps.ask(of, encodeReportQuestion(question), passedOnMs);
    } catch (error) {
      if (error instanceof RaftError) throw error;
      // Any other error would stop the replica.
      throw new RaftError("malformed", `no report could be made: ${String(error)}`);
    }
  }
}

/** Answers as a replica without a companion does, so that the members of a store know what this one is. */
async function refuse(): Promise<never> {
  throw new RaftError("unknown_message", "this node answers only questions for its report");
}

/** The voter through which one learner asks another; undefined if it asks `to` itself. */
function goBetween({ replica, node }: OverviewDeps, to: NodeId): NodeId | undefined {
  const { voters, learners } = node.confState;
  if (!learners.includes(node.id) || !learners.includes(to)) return undefined;
  const { connected } = replica.status();
  const reached = voters.filter((id) => connected.includes(id));
  return reached.includes(node.leader) ? node.leader : reached[0];
}

/** `report` without what every instance would repeat, so that a view grows only with their number. */
function forOthers(report: MemberReport): MemberReport {
  const { status } = report;
  if (status.forming === undefined) return report;
  const events = report.events.filter(({ kind }) => !sharedKinds.has(kind));
  if (!status.confState.learners.includes(status.id)) return { ...report, events };
  const forming = { ...status.forming, instances: [] };
  return { ...report, events, members: [], status: { ...status, forming } };
}
