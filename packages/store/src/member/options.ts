import { expected, RaftError, shown } from "@quorate/core";
import { type Clock, defaultCallTimeoutMs } from "@quorate/runtime";
import type { Application } from "../group/departure.ts";
import type { Uptime } from "../leases/clocks.ts";
import { type HistoryLimits, storeFormat } from "../model/limits.ts";
import { checkWhole } from "../model/rules.ts";

/**
 * Sizes that affect performance but no outcome. Tests make them small, so that a little data
 * reaches every code path.
 */
export interface StoreTuning {
  /** How much work is done before yielding to the event loop, roughly in microseconds. */
  readonly sliceEffort: number;
  /** How many changes may be queued for the reader of a watch. */
  readonly watchQueueCountMax: number;
  /** How many keys are in a page of a scan. */
  readonly pageCountMax: number;
  /** The maximum size of the writes that share one entry, in bytes. */
  readonly batchBytesMax: number;
}

/** Options of a member of a store. */
export interface StoreMemberOptions {
  readonly clock: Clock;
  /**
   * The uptime of this machine. Without it, the time during which the whole group is down counts
   * only for leases that nobody holds.
   */
  readonly uptime?: Uptime | undefined;
  /**
   * The newest format that this member agrees to start using. An older format keeps the way back to
   * the previous version open. The option has no effect once the group uses a newer format.
   *
   * @default the newest format that this version understands
   */
  readonly formatMax?: number | undefined;
  /**
   * How much history the group keeps. This member sets these limits whenever it becomes the leader.
   *
   * @default 100,000 changes and 16 MiB; less if the first leader has little memory, or a small
   * disk reserve
   */
  readonly history?: { readonly [Name in keyof HistoryLimits]?: number | undefined } | undefined;
  /** The default timeout of a call, in milliseconds. @default 5000 */
  readonly callTimeoutMs?: number | undefined;
  /**
   * The application that uses this member. Other members that close stay until its work has ended.
   * A server has no application.
   */
  readonly application?: Application | undefined;
  /**
   * Receives a warning when a member holds back a format or a bump, and when this member leaves
   * although others still need it. Must not throw.
   */
  readonly warn?: ((error: RaftError) => void) | undefined;
  /**
   * The size of the store's objects, in bytes, above which memory counts as full.
   *
   * @default no limit
   * @internal
   */
  readonly objectBytesMax?: number | undefined;
  /**
   * How much memory the windows of rate limits may take, in bytes. The simulator makes it small.
   *
   * @default a quarter of the member's memory
   * @internal
   */
  readonly windowBytesMax?: number | undefined;
  readonly tuning?: Partial<StoreTuning> | undefined;
}

/** The options of a store member, with their defaults filled in. */
export interface CompleteMemberOptions extends StoreTuning {
  readonly clock: Clock;
  readonly uptime: Uptime | undefined;
  readonly formatMax: number;
  readonly history: NonNullable<StoreMemberOptions["history"]>;
  readonly callTimeoutMs: number;
  readonly application: Application | undefined;
  readonly warn: StoreMemberOptions["warn"];
  /** @internal */
  readonly objectBytesMax: number;
  /** @internal */
  readonly windowBytesMax: number | undefined;
}

/** Fills in the defaults. Throws `invalid_options`. */
export function completeOptions(options: StoreMemberOptions): CompleteMemberOptions {
  const {
    clock,
    uptime,
    formatMax = storeFormat,
    history = {},
    callTimeoutMs = defaultCallTimeoutMs,
  } = options;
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
  const { application, warn, objectBytesMax = Infinity, windowBytesMax } = options;
  return {
    clock,
    uptime,
    formatMax,
    history,
    callTimeoutMs,
    application,
    warn,
    objectBytesMax,
    windowBytesMax,
    ...tuning,
  };
}
