import { apiErrorOf, JsonFields } from "@quorate/client/internal";
import { hasCode, ignoreError, none, RaftError } from "@quorate/core";
import type {
  DeleteOperation,
  LeaseId,
  OperationResult,
  PutOperation,
  RawStore,
  RawWriteOptions,
} from "@quorate/store";
import { type HttpAnswer, jsonAnswer, marked } from "./answer.ts";
import type { Condition } from "./conditions.ts";
import type { KeyWritten } from "./kv-calls.ts";
import { leaseIdFor } from "./lease-calls.ts";
import type { StoreCall } from "./store-calls.ts";

/** Options of a write to one key that takes a transaction. */
export interface GuardedOptions extends RawWriteOptions {
  readonly timeoutMs: number;
  /** What must hold for the key; undefined if nothing must. */
  readonly condition: Condition | undefined;
  /**
   * Whether the caller may read the key. If it may not, a write without a condition does not find
   * out what the key was before.
   */
  readonly mayRead: boolean;
}

/** Writes one key if the condition holds, and finds out what it was before. */
export async function writeIf(
  store: RawStore,
  operation: PutOperation | DeleteOperation,
  { condition, mayRead, ...options }: GuardedOptions,
): Promise<KeyWritten> {
  const { key } = operation;
  const given = operation.kind === "put" ? operation.lease : undefined;
  const leaseOf = (result?: OperationResult): LeaseId | undefined =>
    (result?.kind === "put" ? result.lease : undefined) ?? given;
  if (condition === undefined && !mayRead) {
    const { result, ...written } = await store.write(operation, options);
    const hasDeleted = result.kind === "delete" && result.count > 0;
    return { ...written, previousIndex: none, lease: leaseOf(result), hasDeleted };
  }
  const { isListed, revisions } = condition ?? { isListed: false, revisions: [] };
  const look = { kind: "range", key, keysOnly: true } as const;
  // Comparisons must all hold, so "one of these" is the failure of "none of these".
  const { result, ...written } = await store.write(
    {
      kind: "transaction",
      comparisons: revisions.map((operand) => ({ key, target: "modRevision", is: "!=", operand })),
      success: isListed ? [look] : [look, operation],
      failure: isListed ? [look, operation] : [look],
    },
    options,
  );
  const [found, done] = result.kind === "transaction" ? result.results : [];
  if (found?.kind !== "range") throw new Error("a transaction has the results of another");
  const [previous] = found.entries;
  return {
    ...written,
    previousIndex: previous?.index ?? none,
    unmetAt: done === undefined ? (previous?.modRevision ?? 0) : undefined,
    lease: leaseOf(done),
  };
}

/** Puts a key with a lease of its own. A repeated request does not prolong the life of the key. */
export async function putWithTtl(
  store: RawStore,
  put: PutOperation,
  ttlMs: number,
  options: GuardedOptions,
): Promise<KeyWritten> {
  const deadline = performance.now() + options.timeoutMs;
  const left = (): Pick<GuardedOptions, "signal" | "timeoutMs"> => ({
    signal: options.signal,
    timeoutMs: Math.max(1, Math.ceil(deadline - performance.now())),
  });
  try {
    return await writeIf(store, { ...put, ttlMs }, options);
  } catch (error) {
    // Before format 4 the lease needs a grant, and a repeated request must keep the form that it had then.
    if (!hasCode(error, "unsupported_version") && !hasCode(error, "idempotency_conflict")) {
      throw error;
    }
  }
  const lease = leaseIdFor(options.idempotency, `put ${ttlMs} ${put.key}`);
  let isGranted = true;
  try {
    await store.grant(lease, ttlMs, { ...left(), isHeld: false });
  } catch (error) {
    // Whatever became of the lease, the key is untouched.
    if (!(error instanceof RaftError && error.code === "lease_exists")) {
      throw apiErrorOf(error, "read");
    }
    isGranted = false;
  }
  // If a revoke or a renewal fails, the lease still expires, and not before `ttlMs` after the first attempt.
  const revoke = async (): Promise<unknown> =>
    isGranted && store.revoke(lease, left()).catch(ignoreError);
  try {
    const written = await writeIf(store, { ...put, lease }, { ...options, ...left() });
    if (written.unmetAt !== undefined) await revoke();
    else if (!isGranted && !written.isReplay) await store.renew(lease, left()).catch(ignoreError);
    return written;
  } catch (error) {
    if (hasCode(error, "key_not_found")) await revoke();
    throw error;
  }
}

/** Sets the time to live of the key that the body names. Rejects with `key_not_found` if there is none. */
export async function expire({ store, query, body, options }: StoreCall): Promise<HttpAnswer> {
  query.finish();
  const fields = JsonFields.parse(body);
  const key = fields.require("key", fields.bytes("key"));
  const ttlMs = fields.require("ttlMs", fields.integer("ttlMs", 1));
  fields.finish();
  const put = { kind: "put", key, value: "", keepValue: true } as const;
  const blind = { condition: undefined, mayRead: false, ...options };
  const written = await putWithTtl(store, put, ttlMs, blind);
  const { revision, index, lease } = written;
  return marked(written, jsonAnswer(200, { revision, index, lease }, index));
}
