import {
  expected,
  type LogIndex,
  type NodeId,
  none,
  quorum,
  RaftError,
  type Term,
} from "@quorate/core";
import {
  type Clock,
  type CompanionHost,
  explain,
  innerOf,
  type InstanceLife,
  type ProposalOptions,
  type ReadOptions,
  type Routine,
  Scope,
} from "@quorate/runtime";
import { encodeStoreCommand, type Step } from "../format/command.ts";
import { decodeNumbers, encodeQuestion, type Question } from "../format/question.ts";
import type { KvAnswer, KvQuery } from "../machine/machine.ts";

type StoreGroupDeps = CompanionHost<KvQuery, KvAnswer>;

/** The answers that the voters have given so far, by node id. */
export type Answers = ReadonlyMap<NodeId, readonly number[]>;

/** A query whose answer is ignored. `catchUp` reads only for the wait that comes before a read. */
const noKey: KvQuery = { key: new Uint8Array(0) };
/**
 * How long a poll waits for the other voters once a majority has answered, in milliseconds. The value is
 * empirical.
 */
const stragglerMs = 100;

/**
 * A facade over the replica, for the code of a store's member that runs outside the state machine, such as the
 * expiry of leases and the upgrade of the format. Through it, that code reads the state of the local Raft node,
 * proposes commands, sleeps until the group changes, and sends *questions*: requests that go directly to
 * another member, bypass the log, and are answered with a list of numbers.
 *
 * The node's state is only what this member believes. A deposed leader still has a `ledTerm`, so a caller that
 * relies on leadership must confirm it with `catchUp`, or propose steps that count only in an entry of that
 * term.
 */
export class Group {
  readonly clock: Clock;
  readonly replica: StoreGroupDeps["replica"];
  readonly node: StoreGroupDeps["node"];
  /**
   * In a group that forms itself, the state of this process's instance, which outlasts the replicas that it
   * runs. Undefined in a group with a fixed list of members.
   *
   * @internal
   */
  readonly life: InstanceLife | undefined;
  /** The default timeout of a call, in milliseconds. */
  readonly timeoutMs: number;
  /** The error with which the member refuses calls once it has ended. Undefined until then. */
  end: RaftError | undefined;
  /**
   * Whether the replica is being replaced, because this process joins its group again. The state machine may
   * then be anywhere between its beginning and the current state.
   */
  isRejoining = false;
  readonly #deps: CompanionHost<KvQuery, KvAnswer>;
  readonly #scope: Scope;
  #memoryBytesMax: number | undefined;

  constructor(deps: StoreGroupDeps, clock: Clock, timeoutMs: number) {
    this.#deps = deps;
    this.clock = clock;
    this.#scope = new Scope(clock);
    this.replica = deps.replica;
    this.node = deps.node;
    this.life = innerOf(deps.replica).life;
    this.timeoutMs = timeoutMs;
  }

  /** The term in which this member believes that it leads, or `none`. */
  get ledTerm(): Term {
    const isWorking = this.end === undefined && !this.isRejoining;
    return isWorking && this.node.role === "leader" ? this.node.term : none;
  }

  /**
   * Whether this member connects to `id` at all. In a group that forms itself, two learners do not
   * connect to each other.
   */
  isLinkedTo(id: NodeId): boolean {
    const { id: own, confState } = this.node;
    if (id === own || this.life === undefined) return true;
    return !(confState.learners.includes(own) && confState.learners.includes(id));
  }

  /**
   * Whether this member must acknowledge nothing for now, since another group may take the place of its own.
   * That happens only in a group that forms itself.
   *
   * @internal
   */
  get isHeldBack(): boolean {
    return this.life?.isHeldBack === true;
  }

  /** Whether this member is a majority by itself. */
  get isSoleVoter(): boolean {
    const { voters, votersOutgoing } = this.node.confState;
    return [...voters, ...votersOutgoing].every((id) => id === this.node.id);
  }

  /** The last entry that a restore or a recovery took over from another group, or `none`. */
  get restoredIndex(): LogIndex {
    return innerOf(this.replica).restoredIndex?.() ?? none;
  }

  /** How many bytes the state and the log of this member may take in memory. @internal */
  get memoryBytesMax(): number {
    return (this.#memoryBytesMax ??= this.replica.status().memory.bytesMax ?? Infinity);
  }

  /**
   * How many bytes of old revisions this member can afford to keep. That is a sixteenth of its memory, and at
   * most a quarter of the disk's reserve, which is space set aside for recovering from a full disk. The history
   * is part of every snapshot, and a full disk recovers only if a snapshot fits into that reserve. The
   * fractions, and the 256 KiB that even a small reserve allows, are empirical.
   */
  get affordableHistoryBytes(): number {
    const { reserveBytes } = this.#deps;
    const diskBytes = reserveBytes === 0 ? Infinity : Math.max(256 * 1024, reserveBytes / 4);
    return Math.floor(Math.min(this.memoryBytesMax / 16, diskBytes));
  }

  /** Returns a `disk_full` error if this member cannot propose because its disk is full. */
  diskRefusal(): RaftError | undefined {
    const status = this.replica.status();
    if (status.state !== "full") return undefined;
    const finding = explain(status).find(({ code }) => code === "disk_full");
    return (
      finding &&
      new RaftError("disk_full", `${finding.message} ${finding.remedy}`.replace(/\.$/, ""))
    );
  }

  /**
   * In a group that forms itself, hands this member's vote to another and resolves once that is
   * done. Returns undefined in any other group.
   */
  leave(): Promise<void> | undefined {
    return innerOf(this.replica).leave?.();
  }

  /** Resolves once this member's state is fresh enough for a read with `options`, by default a linearizable one. */
  async catchUp(options?: ReadOptions): Promise<void> {
    await this.replica.read(noKey, options);
  }

  /**
   * Proposes `steps`, which are operations of the store, as one log entry. No session detects duplicates, so
   * they must be idempotent. They overtake writes that wait for memory, because a renewal that queued behind
   * those writes would come too late.
   */
  async propose(steps: readonly Step[]): Promise<void> {
    const options: ProposalOptions = { overtakes: true };
    await this.replica.propose(encodeStoreCommand(steps), options);
  }

  async ask(to: NodeId, question: Question, timeoutMs: number = this.timeoutMs): Promise<number[]> {
    return decodeNumbers(await this.#deps.ask(to, encodeQuestion(question), timeoutMs));
  }

  /**
   * Returns the greatest value that a majority of the voters reaches or exceeds. In a joint
   * configuration, both majorities must reach it.
   */
  agreed(valueOf: (id: NodeId) => number): number {
    const { voters, votersOutgoing } = this.node.confState;
    const among = (ids: readonly NodeId[]): number =>
      ids.map(valueOf).sort((one, other) => other - one)[quorum(ids.length) - 1] ?? 0;
    return Math.min(among(voters), votersOutgoing.length > 0 ? among(votersOutgoing) : Infinity);
  }

  /**
   * Asks all voters a question. Resolves as soon as a majority has answered and `isEnough` accepts
   * the answers. If it does not accept them, the remaining voters get another moment to answer.
   * Rejects with `unavailable` if no majority answers.
   */
  async poll(question: Question, isEnough: (answers: Answers) => boolean): Promise<Answers> {
    const { voters, votersOutgoing } = this.node.confState;
    const answers = new Map<NodeId, readonly number[]>();
    const hasMajority = (): boolean => this.agreed((id) => Number(answers.has(id))) > 0;
    await new Promise<unknown>((resolve, reject) => {
      const hear = async (id: NodeId): Promise<void> => {
        answers.set(id, await this.ask(id, question));
        if (!hasMajority()) return;
        if (isEnough(answers)) resolve(undefined);
        else void this.sleep(stragglerMs).then(resolve);
      };
      const ids = [...new Set([...voters, ...votersOutgoing])];
      Promise.all(ids.map((id) => hear(id).catch(expected))).then(resolve, reject);
    });
    if (!hasMajority()) throw new RaftError("unavailable", "no majority of the voters answers");
    return answers;
  }

  /** Resolves after `ms` milliseconds, or at the next `wake`. */
  sleep(ms: number, routine?: Routine): Promise<void> {
    return this.end === undefined ? this.#scope.sleep(ms, { routine }) : Promise.resolve();
  }

  /**
   * Ends every `sleep`. Call this when the leader, the members or the connections have changed, or
   * the member has ended.
   */
  wake(): void {
    this.#scope.wake();
  }
}
