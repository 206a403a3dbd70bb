import { assert, expected, none, RaftError } from "@quorate/core";
import { lastIdOf } from "./admissions.ts";
import { giveUp } from "./joining.ts";
import { type LogSummary, readLogSummary } from "./logs.ts";
import type { Question } from "./messages.ts";
import type { InstanceParts } from "./parts.ts";
import { times } from "./rules/limits.ts";
import { type ReturnerStep, stepOfReturner } from "./rules/returner.ts";
import type { Join } from "./rules/view.ts";

/** Gathers what the rules need to know of an instance that has started with a log, until it opens that. */
export class Return<Query, Reply> {
  /** Whether no leader need be asked any more about the id in the log. */
  isConfirmed: boolean;
  readonly #parts: InstanceParts<Query, Reply>;
  readonly #since: number;
  /** Reading this takes as long as opening the log, so it happens only where it is needed. */
  #logged: LogSummary | undefined;

  constructor(parts: InstanceParts<Query, Reply>) {
    this.#parts = parts;
    this.isConfirmed = parts.policy.kind === "folders";
    this.#since = parts.options.clock.now();
  }

  /** The addresses at which the other voters last were, once discovery has not been enough to find them. */
  get voters(): readonly string[] {
    return this.#logged?.voters ?? [];
  }

  /** Decides the next step. Rejects with an error of the disk. */
  async next(): Promise<ReturnerStep> {
    const { options, policy, prober, own } = this.#parts;
    const hasMoved = (own.hasMoved = await this.#hasMoved());
    const { member, ...announcement } = own.announcement;
    assert(member !== undefined, "an instance with a log announces a membership");
    const waitedMs = options.clock.now() - this.#since;
    const { isConfirmed } = this;
    const step = stepOfReturner(
      {
        own: { ...announcement, member },
        waitedMs,
        hasMoved,
        isConfirmed,
        lasts: policy.dataDirLasts,
      },
      prober.view(),
    );
    if (hasMoved && step.kind === "wait" && waitedMs >= times.returning) await this.#readLog();
    if (step.kind !== "join" || step.isCheck !== true) return step;
    return { ...step, lastIndex: (await this.#readLog()).lastIndex };
  }

  /** The folders of a pool have a new port at each start, and are never copied from elsewhere. */
  async #hasMoved(): Promise<boolean> {
    const { options, policy, folder } = this.#parts;
    if (policy.kind === "folders" || folder.state.kind !== "member") return false;
    const last = folder.state.address ?? (await this.#readLog()).own;
    return last !== undefined && last !== "" && last !== options.endpoint.address;
  }

  async #readLog(): Promise<LogSummary> {
    return (this.#logged ??= await readLogSummary(this.#parts.options.disk));
  }
}

/** Asks a leader about the unopened log, and sets that aside if the leader knows it to be outdated. */
export async function checkLog<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  { address, origin, lastIndex }: Join,
): Promise<undefined> {
  const { announcement: card } = parts.own;
  if (lastIndex === undefined || card.member === undefined) return;
  const answer = await parts.prober
    .ask(address, { kind: "check", card, lastIndex }, times.returning)
    .catch(expected);
  if (answer instanceof RaftError || answer.refusal?.code !== "log_lost") return;
  await giveUp(parts, card.member, origin, "removed");
}

/** Answers the question `check`, with `log_lost` if the asker's log must not be opened. */
export function verdictOn<Query, Reply>(
  { replicas: { member } }: InstanceParts<Query, Reply>,
  { card: { member: asker }, lastIndex }: Question & { readonly kind: "check" },
): RaftError | undefined {
  if (member?.isLeader !== true || member.isReplaced) return undefined;
  if (asker?.origin !== member.network.origin) return undefined;
  const view = member.replica.members.list();
  const isRemoved = asker.id <= lastIdOf(view) && view.members.every(({ id }) => id !== asker.id);
  const progress = member.replica.status().progress.find(({ id }) => id === asker.id);
  if (!isRemoved && lastIndex >= (progress?.matchIndex ?? none)) return undefined;
  member.network.noteEnded(asker.id);
  return new RaftError("log_lost", "its member was removed, or has acknowledged later entries");
}
