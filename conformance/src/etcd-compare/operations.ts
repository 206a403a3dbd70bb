import { isMessage, type Json, latin1Of, listOf, type Message, messageOf } from "./step.ts";

/** The requests of one kind, such as `request_put`, in an operation and all that is nested in it. */
function requestsIn(operation: Message, kind: string): Message[] {
  if (operation[kind] !== undefined) return [messageOf(operation[kind])];
  return branchesOf(operation)
    .flat()
    .flatMap((inner) => requestsIn(inner, kind));
}

/**
 * Whether a transaction puts a key and deletes it too, in a way that only etcd overlooks: both are nested,
 * the put comes first, and the delete has an upper end.
 */
export function hasOverlookedOverlap(txn: Message): boolean {
  return branchesOf({ request_txn: txn }).some((branch) =>
    branch.some(
      (one, at) =>
        hasOverlookedOverlap(messageOf(one["request_txn"])) ||
        branch.some((other, otherAt) => {
          const isHidden = at < otherAt && "request_txn" in one && "request_txn" in other;
          const deletes = requestsIn(other, "request_delete_range").filter(
            (span) => isHidden && latin1Of(span["range_end"]) !== "\0",
          );
          return requestsIn(one, "request_put").some((put) =>
            deletes.some((span) => covers(span, latin1Of(put["key"]))),
          );
        }),
    ),
  );
}

/** Whether a transaction has a put that keeps the value or the lease of a key which it also deletes. */
export function keepsDeletedKey(txn: Message): boolean {
  const deletes = requestsIn({ request_txn: txn }, "request_delete_range");
  return requestsIn({ request_txn: txn }, "request_put").some(
    (put) =>
      (put["ignore_value"] === true || put["ignore_lease"] === true) &&
      deletes.some((span) => covers(span, latin1Of(put["key"]))),
  );
}

/** Whether a transaction has a range at a negative revision. */
export function hasNegativeRevision(txn: Message): boolean {
  return requestsIn({ request_txn: txn }, "request_range").some(
    ({ revision }) => typeof revision === "string" && revision.startsWith("-"),
  );
}

/** Whether a request has, at any depth, a range whose end is not after its key. */
export function hasBackwardRange(request: Json): boolean {
  if (!isMessage(request)) return listOf(request).some(hasBackwardRange);
  const [key, end] = [latin1Of(request["key"]), latin1Of(request["range_end"])];
  return (end > "\0" && end <= key) || Object.values(request).some(hasBackwardRange);
}

/** Whether a transaction has no put and no delete, in any branch. */
export function onlyReads(txn: Message): boolean {
  const kinds = ["request_put", "request_delete_range"];
  return kinds.every((kind) => requestsIn({ request_txn: txn }, kind).length === 0);
}

/** Whether a transaction has no comparison and no operation, except for transactions like itself. */
export function namesNoKey(txn: Message): boolean {
  return !JSON.stringify(txn).includes('"key"');
}

function branchesOf(operation: Message): Message[][] {
  const { success, failure } = messageOf(operation["request_txn"]);
  return [success, failure].map((branch) => listOf(branch).map(messageOf));
}

function covers(span: Message, key: string): boolean {
  const [from, end] = [latin1Of(span["key"]), latin1Of(span["range_end"])];
  return end === "" ? key === from : key >= from && (end === "\0" || key < end);
}
