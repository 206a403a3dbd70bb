import { isUtf8 } from "node:buffer";
import {
  type Bytes,
  type KeyValue,
  noLease,
  operationCountMax,
  type OperationResult,
  type RangeResult,
} from "@quorate/store";
import type { JsonFields } from "../json-fields.ts";

/** `bytes` as a buffer. An array is not copied. */
export function bufferOf(bytes: Bytes): Buffer {
  return typeof bytes === "string"
    ? Buffer.from(bytes, "latin1")
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Bytes in JSON: text where they are UTF-8. */
export function bytesJson(bytes: Bytes): string | { readonly base64: string } {
  if (typeof bytes === "string" && !/[\x80-\xff]/.test(bytes)) return bytes;
  const buffer = bufferOf(bytes);
  return isUtf8(buffer) ? buffer.toString() : { base64: buffer.toString("base64") };
}

/** A key in JSON. */
export function entryJson(entry: KeyValue): object {
  const { key, value, createRevision, modRevision, version, index } = entry;
  const lease = entry.lease === noLease ? undefined : entry.lease;
  return {
    key: bytesJson(key),
    value: bytesJson(value),
    createRevision,
    modRevision,
    version,
    lease,
    index,
  };
}

/** Takes a key. What a deleted one does not have may be missing. */
export function entryIn(fields: JsonFields): KeyValue {
  return {
    key: fields.require("key", fields.bytes("key")),
    value: fields.bytes("value") ?? "",
    createRevision: fields.integer("createRevision", 0) ?? 0,
    modRevision: fields.count("modRevision"),
    version: fields.integer("version", 0) ?? 0,
    lease: fields.text("lease") ?? noLease,
    index: fields.count("index"),
  };
}

/** Takes what a key was before, if that is there. */
export function previousIn(fields: JsonFields): KeyValue | undefined {
  const previous = fields.object("previous");
  return previous && entryIn(previous);
}

/** What a read found, in JSON. */
export function rangeResultJson({ entries, more, count }: RangeResult): object {
  return { count, more, entries: entries.map(entryJson) };
}

/** Takes what a read found. */
export function rangeResultIn(fields: JsonFields): RangeResult {
  return {
    entries: fields.require("entries", fields.objects("entries")).map(entryIn),
    more: fields.require("more", fields.boolean("more")),
    count: fields.integer("count", 0),
  };
}

/** What an operation did, in JSON. */
export function resultJson(result: OperationResult): object {
  switch (result.kind) {
    case "put":
      return {
        put: { previous: result.previous && entryJson(result.previous), lease: result.lease },
      };
    case "delete":
      return { delete: { count: result.count, previous: result.previous.map(entryJson) } };
    case "range":
      return { get: rangeResultJson(result) };
    case "transaction":
      return { succeeded: result.succeeded, results: result.results.map(resultJson) };
  }
}

/** Takes what an operation did. */
export function resultIn(fields: JsonFields, depth = 0): OperationResult {
  const [put, get, remove] = ["put", "get", "delete"].map((name) => fields.object(name));
  if (put !== undefined) {
    const lease = put.text("lease");
    return { kind: "put", previous: previousIn(put), ...(lease !== undefined && { lease }) };
  }
  if (get !== undefined) return { kind: "range", ...rangeResultIn(get) };
  if (remove !== undefined) {
    const previous = remove.objects("previous")?.map(entryIn) ?? [];
    return { kind: "delete", count: remove.count("count"), previous };
  }
  if (depth > operationCountMax) throw fields.invalid("results", "are nested too deeply");
  return {
    kind: "transaction",
    succeeded: fields.require("succeeded", fields.boolean("succeeded")),
    results: fields
      .require("results", fields.objects("results"))
      .map((each) => resultIn(each, depth + 1)),
  };
}
