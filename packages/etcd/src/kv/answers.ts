import type { OperationResult, RangeResult } from "@quorate/store";
import { entryToWire } from "../api/bytes.ts";
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
} from "../proto/rpc_pb.ts";

type Result<Kind> = Extract<OperationResult, { readonly kind: Kind }>;

/** `result`, which is that of an operation of this kind. */
export function resultOf<Kind extends OperationResult["kind"]>(
  kind: Kind,
  result: OperationResult | undefined,
): Result<Kind> {
  if (isOfKind(kind, result)) return result;
  throw new Error(`the store has answered a ${kind} as something else`);
}

/** The answer to a read. */
export function rangeAnswer(header: ResponseHeader, result: RangeResult): RangeResponse {
  const kvs = result.entries.map(entryToWire);
  const count = BigInt(result.count ?? 0);
  return { $typeName: "etcdserverpb.RangeResponse", header, kvs, more: result.more, count };
}

/** The answer to a put. */
export function putAnswer(header: ResponseHeader, { previous }: Result<"put">): PutResponse {
  const prevKv = previous && entryToWire(previous);
  return { $typeName: "etcdserverpb.PutResponse", header, prevKv };
}

/** The answer to a delete. */
export function deleteAnswer(
  header: ResponseHeader,
  { count, previous }: Result<"delete">,
): DeleteRangeResponse {
  const prevKvs = previous.map(entryToWire);
  return { $typeName: "etcdserverpb.DeleteRangeResponse", header, deleted: BigInt(count), prevKvs };
}

/**
 * The answer to a transaction. The header of each operation has only a revision: the old one until something
 * has changed, and none for a nested transaction.
 */
export function transactionAnswer(
  header: ResponseHeader,
  outermost: Result<"transaction">,
): TxnResponse {
  let { revision } = header;
  if (hasChanged(outermost)) revision -= 1n;

  const responseOf = (result: OperationResult): ResponseOp["response"] => {
    if (result.kind === "transaction") {
      return { case: "responseTxn", value: answerOf(bareHeader(0n), result) };
    }
    if (hasChanged(result)) revision = header.revision;
    const bare = bareHeader(revision);
    switch (result.kind) {
      case "range":
        return { case: "responseRange", value: rangeAnswer(bare, result) };
      case "put":
        return { case: "responsePut", value: putAnswer(bare, result) };
      case "delete":
        return { case: "responseDeleteRange", value: deleteAnswer(bare, result) };
    }
  };
  const answerOf = (
    own: ResponseHeader,
    { succeeded, results }: Result<"transaction">,
  ): TxnResponse => ({
    $typeName: "etcdserverpb.TxnResponse",
    header: own,
    succeeded,
    responses: results.map((result) => ({
      $typeName: "etcdserverpb.ResponseOp",
      response: responseOf(result),
    })),
  });
  return answerOf(header, outermost);
}

function isOfKind<Kind>(kind: Kind, result: OperationResult | undefined): result is Result<Kind> {
  return result?.kind === kind;
}

function hasChanged(result: OperationResult): boolean {
  if (result.kind === "transaction") return result.results.some(hasChanged);
  return result.kind === "put" || (result.kind === "delete" && result.count > 0);
}

function bareHeader(revision: bigint): ResponseHeader {
  return {
    $typeName: "etcdserverpb.ResponseHeader",
    clusterId: 0n,
    memberId: 0n,
    revision,
    raftTerm: 0n,
  };
}
