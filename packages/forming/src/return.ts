import { assert } from "@quorate/core";
import { type LoggedAddresses, readLogAddresses } from "./logs.ts";
import type { InstanceParts } from "./parts.ts";
import { times } from "./rules/limits.ts";
import { type ReturnerStep, stepOfReturner } from "./rules/returner.ts";

/** Gathers what the rules need to know of an instance that has started with a log, until it opens that. */
export class Return<Query, Reply> {
  /** Whether a leader has said that the instance is to keep its id. */
  isConfirmed = false;
  readonly #parts: InstanceParts<Query, Reply>;
  readonly #since: number;
  /** Reading these takes as long as opening the log, so it happens only where they are needed. */
  #logged: LoggedAddresses | undefined;

  constructor(parts: InstanceParts<Query, Reply>) {
    this.#parts = parts;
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
    return step;
  }

  /** The folders of a pool have a new port at each start, and are never copied from elsewhere. */
  async #hasMoved(): Promise<boolean> {
    const { options, policy, folder } = this.#parts;
    if (policy.kind === "folders" || folder.state.kind !== "member") return false;
    const last = folder.state.address ?? (await this.#readLog()).own;
    return last !== undefined && last !== "" && last !== options.endpoint.address;
  }

  async #readLog(): Promise<LoggedAddresses> {
    return (this.#logged ??= await readLogAddresses(this.#parts.options.disk));
  }
}
