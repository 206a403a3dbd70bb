import { expected, RaftError, shown } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { Application } from "../group/departure.ts";
import type { Uptime } from "../leases/clocks.ts";
import { type HistoryLimits, storeFormat } from "../model/limits.ts";
import { checkWhole } from "../model/rules.ts";

/** Sizes that change no outcome. Tests make them small, so that little data gets everywhere. */
export interface StoreTuning {
  /** How much work is done before other events get their turn, in about microseconds. */
  readonly sliceEffort: number;
  /** How many changes wait for the reader of a watch. */
  readonly watchQueueCountMax: number;
  /** How many keys are in a page of a scan. */
  readonly pageCountMax: number;
  /** Up to how many bytes writes share an entry. */
  readonly batchBytesMax: number;
}

/** Options of a member of a store. */
export interface StoreMemberOptions {
  readonly clock: Clock;
  /** Without it, the time in which the whole group is down counts only for leases that nobody holds. */
  readonly uptime?: Uptime | undefined;
  /**
   * The newest format that this member agrees to begin using. An older one keeps the way back to the
   * previous version open. It has no effect once the group uses a newer one.
   *
   * @default the newest that it understands
   */
  readonly formatMax?: number | undefined;
  /**
   * How much history the group keeps. This member sets it whenever it becomes the leader.
   *
   * @default 100,000 changes and 16 MiB; less if the first leader has little memory, or a small reserve
   */
  readonly history?: { readonly [Name in keyof HistoryLimits]?: number | undefined } | undefined;
  /** The default timeout of a call, in milliseconds. @default 5000 */
  readonly callTimeoutMs?: number | undefined;
  /** Others stay for its work when they close. A server has none. */
  readonly application?: Application | undefined;
  /** Told of a member that holds back a format or a bump, and of leaving though needed. Must not throw. */
  readonly warn?: ((error: RaftError) => void) | undefined;
  readonly tuning?: Partial<StoreTuning> | undefined;
}

/** The same with their defaults. */
export interface CompleteMemberOptions extends StoreTuning {
  readonly clock: Clock;
  readonly uptime: Uptime | undefined;
  readonly formatMax: number;
  readonly history: NonNullable<StoreMemberOptions["history"]>;
  readonly callTimeoutMs: number;
  readonly application: Application | undefined;
  readonly warn: StoreMemberOptions["warn"];
}

/** Fills in the defaults. Throws `invalid_options`. */
export function completeOptions(options: StoreMemberOptions): CompleteMemberOptions {
  const { clock, uptime, formatMax = storeFormat, history = {}, callTimeoutMs = 5000 } = options;
  if (typeof history !== "object" || history === null) {
    const message = `history must be an object, such as { countMax: 1000 }: got ${shown(history)}`;
    throw new RaftError("invalid_options", message);
  }
  const tuning: StoreTuning = {
    sliceEffort: 2000,
    watchQueueCountMax: 4096,
    pageCountMax: 1000,
    batchBytesMax: 32 * 1024,
    ...options.tuning,
  };
  try {
    checkWhole("formatMax", formatMax, 1, storeFormat);
    checkWhole("history.countMax", history.countMax ?? 0);
    checkWhole("history.bytesMax", history.bytesMax ?? 0);
    checkWhole("callTimeoutMs", callTimeoutMs, 1, 2 ** 31 - 1);
    for (const [name, size] of Object.entries({ ...tuning })) checkWhole(name, size, 1);
  } catch (error) {
    throw new RaftError("invalid_options", expected(error).reason);
  }
  const { application, warn } = options;
  return { clock, uptime, formatMax, history, callTimeoutMs, application, warn, ...tuning };
}
