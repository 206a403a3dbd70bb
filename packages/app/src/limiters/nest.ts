import { checkFields, invalid } from "@quorate/coordinate";
import { inSection, RaftError, shown } from "@quorate/core";
import { Alerts } from "@quorate/runtime";
import { onError } from "../shared.ts";
import {
  countMax,
  type LimitSource,
  type LimitStoreOptions,
  segmentOf,
  warnOfMiscount,
  VisitorWindows,
} from "./windows.ts";

/** The hits of a visitor, as `@nestjs/throttler` takes them. Times are in seconds. */
interface NestHits {
  totalHits: number;
  timeToExpire: number;
  isBlocked: boolean;
  timeToBlockExpire: number;
}

/** What `@nestjs/throttler` takes as its option `storage`. */
interface NestLimitStore {
  /** Before version 6, the throttler passes only `key` and `ttl`. */
  increment(
    key: string,
    ttl: number,
    limit?: number,
    blockDuration?: number,
    throttlerName?: string,
  ): Promise<NestHits>;
  /** Nest calls this when the application starts. It begins to open the store. */
  onModuleInit(): void;
}

/**
 * A block adds this to the count, and makes the window end when the block does. So one call finds
 * out whether a visitor is blocked, whatever its limit, and counting begins anew after a block.
 */
const blockMark = 2 * countMax;

/**
 * Creates a storage for `@nestjs/throttler`, with which all instances share their counts. Give it a
 * `prefix` that no other keys have. Its windows are fixed, where those of the throttler's own
 * storage slide. Throws `invalid_argument` if an argument is wrong.
 *
 * Named throttlers count apart. A refused request is only a read from version 6 of the throttler
 * on, and a write before. With a tolerance, a blocked visitor can still use up the shares of the
 * other instances.
 *
 * @example
 * ```ts
 * import { ThrottlerModule } from "@nestjs/throttler";
 * import { defaultStore, nestLimitStore } from "quorate";
 *
 * export const throttler = ThrottlerModule.forRoot({
 *   throttlers: [{ limit: 100, ttl: 60_000 }],
 *   storage: nestLimitStore(defaultStore, "hits/"),
 * });
 * ```
 */
export function nestLimitStore(
  store: LimitSource,
  prefix: string,
  options: LimitStoreOptions & {
    /**
     * Lets requests pass while the store fails, as when its group is out of reach, and warns of that
     * once. Otherwise they fail with the store's error.
     *
     * @default false
     */
    readonly passOnStoreError?: boolean | undefined;
    /**
     * The unit of the throttler's `ttl`. Set `"seconds"` for version 4, whose calls look like those of
     * version 5. Without this option, a `ttl` that is no multiple of 1000 causes a warning.
     *
     * @default "milliseconds"
     */
    readonly ttlUnit?: "milliseconds" | "seconds" | undefined;
  } = {},
): NestLimitStore {
  checkFields("the options of nestLimitStore", options, {
    passOnStoreError: "boolean",
    ttlUnit: "other",
    tolerance: "other",
  });
  const { ttlUnit, tolerance = 0 } = options;
  if (![undefined, "milliseconds", "seconds"].includes(ttlUnit)) {
    throw invalid(`ttlUnit must be "milliseconds" or "seconds": got ${shown(ttlUnit)}`);
  }
  const windows = new VisitorWindows(store, prefix, tolerance);
  const failures = new Alerts();
  return {
    onModuleInit: () => windows.prepare(),
    async increment(key, ttl, limit, blockDuration = 0, throttlerName) {
      const mayBeSeconds = limit === undefined && ttlUnit === undefined && ttl % 1000 !== 0;
      if (mayBeSeconds && failures.note("unit")) warnOfMiscount(unclearUnit(ttl));
      const windowMs = ttlUnit === "seconds" ? 1000 * ttl : ttl;
      const path = `${segmentOf(throttlerName)}/${segmentOf(key)}`;
      try {
        const hits = await hit(
          windows,
          path,
          windowMs,
          Math.floor(limit ?? countMax),
          blockDuration,
        );
        failures.clear("store");
        return hits;
      } catch (error) {
        if (options.passOnStoreError !== true) throw error;
        if (failures.note("store")) onError(passing(error));
        return hitsOf(0, 0, false);
      }
    },
  };
}

async function hit(
  windows: VisitorWindows,
  path: string,
  windowMs: number,
  limit: number,
  blockMs: number,
): Promise<NestHits> {
  const { count, leftMs } = await windows.hit(path, windowMs, limit, limit);
  const isBlocked = count > blockMark;
  if (count <= limit && !isBlocked) return hitsOf(count, leftMs, false);
  const totalHits = limit < 1 ? 1 : count % blockMark;
  if (isBlocked || blockMs <= 0) return hitsOf(totalHits, leftMs, true);
  const change = { by: blockMark, min: blockMark + Math.max(1, limit), max: blockMark + countMax };
  const block = await windows.restart(path, blockMs, change);
  // Another request may have begun the block a moment ago.
  return hitsOf(totalHits, (block?.value ?? 0) > blockMark ? blockMs : leftMs, true);
}

function hitsOf(totalHits: number, leftMs: number, isBlocked: boolean): NestHits {
  const timeToExpire = Math.ceil(leftMs / 1000);
  return { totalHits, timeToExpire, isBlocked, timeToBlockExpire: isBlocked ? timeToExpire : 0 };
}

function unclearUnit(ttl: number): RaftError {
  const reason =
    `the throttler's ttl of ${ttl} is taken as milliseconds, but @nestjs/throttler 4 means seconds. Give ` +
    'nestLimitStore the option ttlUnit: "seconds" for version 4, or "milliseconds" for version 5';
  return new RaftError("invalid_options", reason);
}

function passing(cause: unknown): unknown {
  if (!(cause instanceof RaftError)) return cause;
  const reason = `the throttler lets requests pass without counting them, because ${cause.reason}`;
  return inSection(
    "calls-fail-because-there-is-no-leader",
    new RaftError(cause.code, reason, { cause }),
  );
}
