import type { MessageInitShape } from "@bufbuild/protobuf";
import { EtcdError } from "../src/api/errors.ts";
import type { KeyValue } from "../src/proto/kv_pb.ts";
import type { RequestOpSchema, ResponseHeader } from "../src/proto/rpc_pb.ts";
import { bytes, text } from "./client.ts";

/** An operation of a transaction. */
export type Step = MessageInitShape<typeof RequestOpSchema>;

type Fields<Case> = Extract<Step["request"], { readonly case: Case }>["value"];

/** The fields of a request for one key, or for a range. */
export function keys(key: string, end = ""): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: bytes(key), rangeEnd: bytes(end) };
}

/** The same for all keys that begin with `folder` and a slash. */
export function within(folder: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  return keys(`${folder}/`, `${folder}0`);
}

/** The fields of a put. */
export function pair(key: string, value = ""): { key: Uint8Array; value: Uint8Array } {
  return { key: bytes(key), value: bytes(value) };
}

/** Makes the operations of transactions. */
export const step = {
  get: (value: Fields<"requestRange">): Step => ({ request: { case: "requestRange", value } }),
  put: (value: Fields<"requestPut">): Step => ({ request: { case: "requestPut", value } }),
  delete: (value: Fields<"requestDeleteRange">): Step => ({
    request: { case: "requestDeleteRange", value },
  }),
  txn: (value: Fields<"requestTxn">): Step => ({ request: { case: "requestTxn", value } }),
};

/** `key=value`. */
export function shown(entry: KeyValue | undefined): string | undefined {
  return entry && `${text(entry.key)}=${text(entry.value)}`;
}

/** The revision in the header of an answer. */
export function revisionOf(answer: { readonly header?: ResponseHeader | undefined }): bigint {
  if (answer.header === undefined) throw new Error("the answer has no header");
  return answer.header.revision;
}

/** The status with which `call` fails, and its text without `etcdserver: `; "ok" if it does not. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error: unknown) => {
      if (!(error instanceof EtcdError)) throw error;
      return `${error.code} ${error.message.replace("etcdserver: ", "")}`;
    },
  );
}

/** The largest and the smallest number of 64 bits. */
export const huge: bigint = 2n ** 63n - 1n;
/** See `huge`. */
export const tiny: bigint = -(2n ** 63n);

/** For `vi.waitUntil`, on a machine that may be busy. */
export const polling = { timeout: 30_000, interval: 5 } as const;
