import type { RawChange, Revision } from "@quorate/store";
import { entryToWire } from "../api/bytes.ts";
import { Code, type EtcdError } from "../api/errors.ts";
import { type Event, Event_EventType as EventType } from "../proto/kv_pb.ts";
import type { ResponseHeader, WatchResponse } from "../proto/rpc_pb.ts";

/** The id in a response that is about no watch, or about all. */
export const noWatch = -1n;

/** A response. Without `fields`, it tells of progress. */
export function responseOf(
  header: ResponseHeader,
  watchId: bigint,
  fields: Partial<WatchResponse> = {},
): WatchResponse {
  return {
    $typeName: "etcdserverpb.WatchResponse",
    header,
    watchId,
    created: fields.created ?? false,
    canceled: fields.canceled ?? false,
    compactRevision: fields.compactRevision ?? 0n,
    cancelReason: fields.cancelReason ?? "",
    fragment: fields.fragment ?? false,
    events: fields.events ?? [],
  };
}

/**
 * A change as a message has it. At `compactedRevision`, the store still has the previous key and etcd does
 * not, which is how Kubernetes notices a watch from just before a compaction.
 */
export function eventOf({ kind, entry, previous }: RawChange, compactedRevision: Revision): Event {
  const hasPrevious = previous !== undefined && entry.modRevision > compactedRevision;
  return {
    $typeName: "mvccpb.Event",
    type: kind === "put" ? EventType.PUT : EventType.DELETE,
    kv: entryToWire(entry),
    prevKv: hasPrevious ? entryToWire(previous) : undefined,
  };
}

/** The statuses that refuse one watch and leave the stream open, with their names in Go. */
const refusals = new Map<number, string>([
  [Code.invalidArgument, "InvalidArgument"],
  [Code.permissionDenied, "PermissionDenied"],
  [Code.resourceExhausted, "ResourceExhausted"],
  [Code.unauthenticated, "Unauthenticated"],
]);

/**
 * `status` as the reason for cancelling a watch, in the form by which the Go client knows when to log in
 * again. Throws it if it concerns the whole stream.
 */
export function reasonOf(status: EtcdError): string {
  const name = refusals.get(status.code);
  if (name === undefined) throw status;
  return `rpc error: code = ${name} desc = ${status.message}`;
}
