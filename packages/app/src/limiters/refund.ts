import {
  CallScope,
  checkFields,
  hooksOf,
  invalid,
  keyOf,
  type Store,
  type StoreKey,
  type StorePlatform,
} from "@quorate/coordinate";
import { RaftError, shown } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import type { CallOptions } from "@quorate/runtime";
import { counterIn } from "@quorate/store";
import { countersOf, unlessTooOld } from "./counters.ts";

const fields = { cost: "positive", signal: "other", timeoutMs: "other" } as const;

/** A store does not show its platform, and a whole new one would bring the parser of cron into bundles. */
let platform: Pick<StorePlatform, "clock" | "encodeText"> | undefined;

/**
 * Takes back a call that `store.rateLimit` has allowed, and resolves with whether it did. Pass the
 * `cost` of that call, which is 1 by default.
 *
 * Nothing changes if `key` has no window, or if its count is below `cost`. Unlike a negative `increment`,
 * a refund therefore never creates a key, and never takes a count below zero.
 *
 * A refund applies to the window that is open when it arrives, and never extends it. With a
 * tolerance, refund a call in the process that allowed it, because the group may not have its count
 * yet. A refund that rejects may still have taken effect, so do not repeat it.
 */
export async function refundRateLimit(
  store: Store,
  key: StoreKey,
  options: CallOptions & { readonly cost?: number | undefined } = {},
): Promise<boolean> {
  if (typeof store?.rateLimit !== "function") {
    throw invalid(`refundRateLimit takes an open store, and then a key: got ${shown(store)}`);
  }
  return hooksOf(store).call("refundRateLimit", () => refund(store, key, options));
}

async function refund(
  store: Store,
  key: StoreKey,
  options: CallOptions & { readonly cost?: number | undefined },
): Promise<boolean> {
  checkFields("the options of refundRateLimit", options, fields);
  const { cost = 1 } = options;
  platform ??= {
    clock: new UnfakedClock(),
    encodeText: (text) => Buffer.from(text).toString("latin1"),
  };
  const bytes = keyOf(platform, key);
  const scope = new CallScope(platform, options);
  const counters = countersOf(store.raw);
  if (cost === 1 && counters.takeBack(bytes)) return true;
  const step = { key: bytes, by: -cost, min: 0 };
  const written = await unlessTooOld(counters.change(step, scope.nextWrite()));
  if (written === undefined) return refundByUpdate(store, key, cost, scope.nextWrite());
  if (written.result.value === undefined) throw noCounter(key);
  return written.result.succeeded;
}

function noCounter(key: StoreKey): RaftError {
  return new RaftError("malformed", `${shown(key)} holds no integer, so it is no rate limit`);
}

/** Refunds in a group whose increments have no minimum. An update keeps the end of the window. */
async function refundByUpdate(
  store: Store,
  key: StoreKey,
  cost: number,
  options: CallOptions,
): Promise<boolean> {
  const tooLow = new Error("the count is below the cost");
  const lower = (value: Uint8Array | undefined): Uint8Array => {
    const count = value === undefined ? 0 : counterIn(value);
    if (count === undefined) throw noCounter(key);
    if (count < cost) throw tooLow;
    return Buffer.from(String(count - cost));
  };
  try {
    await hooksOf(store).without(() => store.as("bytes").update(key, lower, options));
    return true;
  } catch (error) {
    if (error === tooLow) return false;
    throw error;
  }
}
