import { RaftError } from "@quorate/core";
import type { CompanionHost, ReplicaEvent } from "@quorate/runtime";
import { decodeQuestion, encodeNumbers } from "../format/question.ts";
import { Departure } from "../group/departure.ts";
import { Group } from "../group/group.ts";
import { Checkpoints } from "../leases/checkpoints.ts";
import { Clocks } from "../leases/clocks.ts";
import { Expiry } from "../leases/expiry.ts";
import { GroupClock } from "../leases/group-clock.ts";
import { KeyExpiry } from "../leases/key-expiry.ts";
import type { KeyTimes } from "../leases/key-times.ts";
import { OverdueKeys } from "../leases/overdue-keys.ts";
import { SkippedRenewals } from "../leases/skipped-renewals.ts";
import { Renewals } from "../leases/renewals.ts";
import type { LeaseTimes } from "../leases/times.ts";
import type { MemoryBudget } from "../machine/admission.ts";
import type { KvAnswer, KvQuery, StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import { storeFormat } from "../model/limits.ts";
import { Bumper } from "./bumper.ts";
import { FormatUpgrader } from "./format-upgrader.ts";
import type { CompleteMemberOptions } from "./options.ts";
import { MemberSession } from "./proposer.ts";
import { Pruner } from "./pruner.ts";
import { Views } from "./views.ts";
import { VoterCheck } from "./voter-check.ts";
import { Writes } from "./writes.ts";

const stirring = new Set<ReplicaEvent["kind"]>([
  "leader-changed",
  "role-changed",
  "members-changed",
  "peer-connected",
]);

/** The shares of a member's memory that the windows of rate limits may take, and that locks and jobs may. */
const windowShare = 1 / 4;
const reserveShare = 1 / 32;
const reserveBytesMin = 256 * 1024;
const reserveBytesMax = 32 * 1024 * 1024;

/** What a member has before its replica has started. */
interface MemberState {
  readonly machine: StoreMachine;
  readonly times: LeaseTimes;
  readonly keyTimes: KeyTimes;
}

/** The parts of a member that need its replica, connected to one another. */
export class MemberParts {
  readonly group: Group;
  readonly formats: FormatUpgrader;
  readonly voters: VoterCheck;
  readonly bumper: Bumper;
  readonly views: Views;
  readonly writes: Writes;
  readonly expiry: Expiry;
  readonly groupClock: GroupClock;
  readonly keyExpiry: KeyExpiry;
  readonly overdueKeys: OverdueKeys;
  readonly pruner: Pruner;
  readonly renewals: Renewals;
  readonly checkpoints: Checkpoints;
  readonly skippedRenewals: SkippedRenewals;
  readonly #clocks: Clocks;
  readonly departure: Departure;
  readonly #session: MemberSession;
  readonly #formatMax: number;

  constructor(
    host: CompanionHost<KvQuery, KvAnswer>,
    { machine, times, keyTimes }: MemberState,
    options: CompleteMemberOptions,
    onBumped: () => void,
  ) {
    this.#formatMax = options.formatMax;
    this.group = new Group(host, options.clock, options.callTimeoutMs);
    this.formats = new FormatUpgrader(this.group, machine, options);
    this.voters = new VoterCheck(this.group, machine);
    this.bumper = new Bumper(this.group, machine, this.formats, options.warn, onBumped);
    const untilBumped = (): Promise<void> => this.bumper.wait({});
    this.expiry = new Expiry(this.group, times, untilBumped);
    this.#clocks = new Clocks(this.group, options.uptime);
    const timing = { group: this.group, machine, times: keyTimes, clocks: this.#clocks };
    machine.budget = budgetOf(this.group, machine, options);
    this.groupClock = new GroupClock(timing);
    this.keyExpiry = new KeyExpiry({
      groupClock: this.groupClock,
      untilBumped,
      windowBytesMax: () => machine.budget.windowBytesMax(),
      warn: options.warn,
      ...timing,
    });
    this.pruner = new Pruner(machine, options.clock);
    this.checkpoints = new Checkpoints({
      group: this.group,
      machine,
      times,
      clocks: this.#clocks,
      untilBumped,
      onDated: () => this.expiry.observe(),
      hasOverdueKeys: (time) => this.keyExpiry.hasOverdue(time),
    });
    this.overdueKeys = new OverdueKeys(this.group, this.checkpoints);
    this.views = new Views(this.group, machine, this.formats, this.bumper, this.checkpoints);
    this.#session = new MemberSession(this.group, this.views);
    this.writes = new Writes(this, machine, this.#session, options);
    this.renewals = new Renewals(this.group, times, this.checkpoints);
    this.skippedRenewals = new SkippedRenewals(this.group, times, this.checkpoints, this.keyExpiry);
    this.departure = new Departure(this.group, options);
    host.replica.subscribe((event) => {
      const { kind } = event;
      if (kind === "peer-connected" || kind === "peer-disconnected") this.voters.forget(event.peer);
      if (kind === "members-changed") this.voters.onMembers();
      if (kind === "leader-changed") this.renewals.onLeaderChanged();
      if (stirring.has(kind)) this.#observe();
    });
    this.#observe();
  }

  /** Answers a question from a member of the group. */
  async answer(request: Uint8Array): Promise<Uint8Array> {
    const question = decodeQuestion(request);
    if (question.kind === "clocks") return encodeNumbers(this.#clocks.own());
    if (question.kind === "time") return encodeNumbers(this.groupClock.answer());
    if (question.kind === "activity") return encodeNumbers(this.departure.answer());
    if (question.kind === "overdue") return encodeNumbers(await this.overdueKeys.answer());
    const isOfFormat = question.kind === "format";
    return encodeNumbers(
      isOfFormat ? [this.#formatMax, storeFormat] : await this.renewals.answer(question),
    );
  }

  /** Call this when the replica has been closed and another one will replace it. */
  onReplacing(): void {
    this.group.isRejoining = true;
    this.groupClock.reset();
    this.overdueKeys.reset();
    this.renewals.onLeaderChanged();
    this.#observe();
  }

  /**
   * Call this when the new replica has caught up. If it is in a different group, `foreignRevision`
   * is the last revision that this member saw in the former group.
   */
  onReplaced(foreignRevision: Revision | undefined): void {
    this.group.isRejoining = false;
    if (foreignRevision !== undefined) this.bumper.onOtherOrigin(foreignRevision);
    this.#observe();
  }

  /**
   * Stops all parts after the replica has ended. Returns the error with which calls fail from now
   * on.
   */
  stop(): RaftError {
    const { state, failure } = this.group.replica.status();
    const reason =
      failure === undefined ? "the store is closed" : `the store has failed: ${failure}`;
    const error =
      state === "removed"
        ? new RaftError("removed", "this node was removed from its group")
        : new RaftError("closed", reason);
    this.group.end = error;
    this.views.stop(error);
    this.writes.stop(error);
    this.#session.stop(error);
    this.renewals.stop();
    this.pruner.stop();
    this.departure.stop();
    this.#observe();
    return error;
  }

  #observe(): void {
    this.expiry.observe();
    this.keyExpiry.observe();
    this.checkpoints.observe();
    this.formats.observe();
    this.bumper.observe();
    this.group.wake();
  }
}

function budgetOf(
  group: Group,
  machine: StoreMachine,
  options: CompleteMemberOptions,
): MemoryBudget {
  const { objectBytesMax } = options;
  const limitBytes = (): number => Math.min(group.memoryBytesMax, objectBytesMax);
  const headroomBytes = (): number =>
    Math.min(group.memoryBytesMax - machine.memoryBytes(), objectBytesMax - machine.objectBytes);
  const reserveBytes = (): number =>
    Math.min(Math.max(limitBytes() * reserveShare, reserveBytesMin), reserveBytesMax);
  const windowBytesMax = (): number => {
    // Windows get what other keys have left, and a reserve of their own.
    const leftBytes = Math.max(0, headroomBytes() + machine.windowBytes) + reserveBytes();
    return options.windowBytesMax ?? Math.floor(Math.min(limitBytes() * windowShare, leftBytes));
  };
  return { headroomBytes, reserveBytes, windowBytesMax };
}
