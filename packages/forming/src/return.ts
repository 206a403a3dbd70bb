import { assert } from "@quorate/core";
import { type LogSummary, readLogSummary } from "./logs.ts";
import type { InstanceParts } from "./parts.ts";
import { times } from "./rules/limits.ts";
import { type ReturnerStep, stepOfReturner } from "./rules/returner.ts";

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
