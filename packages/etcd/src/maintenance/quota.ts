import { RaftError, shownForNumber } from "@quorate/core";
import type { Clock, Timer } from "@quorate/runtime";
import type { StoreMember } from "@quorate/store";
import { etcdError } from "../api/errors.ts";
import { hexOf } from "../cluster/ids.ts";
import type { MemberList } from "../cluster/member-list.ts";

/** How often to look at what was written through other APIs, in milliseconds. */
const lookMs = 500;

type Store = Pick<StoreMember, "admin" | "administer" | "sizeBytes">;

/** Raises the alarm `no-space` when the store outgrows its quota. The store then refuses to grow. */
export class Quota {
  readonly bytesMax: number;
  readonly #store: Store;
  readonly #memberList: Pick<MemberList, "ownId">;
  readonly #clock: Clock;
  #timer: Timer;
  #raising: Promise<void> | undefined;

  /** Throws `invalid_options` unless `bytesMax` is at least 1. */
  constructor(
    store: Store,
    memberList: Pick<MemberList, "ownId">,
    clock: Clock,
    bytesMax: number = 2 * 1024 ** 3,
  ) {
    if (!(bytesMax >= 1)) {
      throw new RaftError(
        "invalid_options",
        `quotaBytes must be at least 1: got ${shownForNumber(bytesMax)}`,
      );
    }
    this.bytesMax = Math.floor(Math.min(bytesMax, Number.MAX_SAFE_INTEGER));
    this.#store = store;
    this.#memberList = memberList;
    this.#clock = clock;
    this.#timer = this.#lookLater(store.sizeBytes);
  }

  /** Rejects if `bytes` more do not fit, once the alarm is raised. */
  admit(bytes: number): void | Promise<void> {
    if (this.#store.sizeBytes + bytes < this.bytesMax) return undefined;
    return this.#raise().then(() => Promise.reject(etcdError("noSpace")));
  }

  close(): void {
    this.#timer.cancel();
  }

  /** Only growth raises the alarm: one that was cleared stays so until somebody writes. */
  #lookLater(beforeBytes: number): Timer {
    return this.#clock.setTimer(lookMs, () => {
      const { sizeBytes } = this.#store;
      this.#timer = this.#lookLater(sizeBytes);
      if (sizeBytes >= this.bytesMax && sizeBytes > beforeBytes) void this.#raise();
    });
  }

  async #raise(): Promise<void> {
    if (this.#store.admin.alarms.some(({ kind }) => kind === "no-space")) return;
    this.#raising ??= this.#ask().finally(() => (this.#raising = undefined));
    await this.#raising;
  }

  async #ask(): Promise<void> {
    const alarm = { kind: "no-space", member: hexOf(this.#memberList.ownId) } as const;
    try {
      await this.#store.administer({ kind: "raise", alarm });
    } catch (error) {
      // The next write tries again.
      if (!(error instanceof RaftError)) throw error;
    }
  }
}
