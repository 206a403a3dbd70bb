import type { KeyValue, OperationResult, RangeResult } from "@quorate/store";
import { entryToWire } from "../api/bytes.ts";
import { areLong, Parts } from "../api/parts.ts";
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

/** A message whose last field may be in `parts` instead. */
type Long<Message> = Message & { readonly parts?: Parts };

/** The answer to a read. */
export function rangeAnswer(
  header: ResponseHeader,
  { entries, more, count: keyCount }: RangeResult,
  isLong: boolean = areLong([entries]),
): Long<RangeResponse> {
  const kvs = isLong ? [] : entries.map(entryToWire);
  const count = BigInt(keyCount ?? 0);
  const answer = { $typeName: "etcdserverpb.RangeResponse", header, kvs, more, count } as const;
  return isLong ? { ...answer, parts: Parts.ofKeys(entries) } : answer;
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
): Long<TxnResponse> {
  let { revision } = header;
  const isWrite = hasChanged(outermost);
  if (isWrite) revision -= 1n;
  // What a write returns is limited, and its answer must not wait behind those of reads.
  const isLong = !isWrite && areLong(rangesIn(outermost));

  const responseOf = (result: OperationResult): ResponseOp["response"] => {
    if (result.kind === "transaction") {
      return { case: "responseTxn", value: answerOf(bareHeader(0n), result) };
    }
    if (hasChanged(result)) revision = header.revision;
    const bare = bareHeader(revision);
    switch (result.kind) {
      case "range":
        return { case: "responseRange", value: rangeAnswer(bare, result, isLong) };
      case "put":
        return { case: "responsePut", value: putAnswer(bare, result) };
      case "delete":
        return { case: "responseDeleteRange", value: deleteAnswer(bare, result) };
    }
  };
  const answerOf = (
    own: ResponseHeader,
    { succeeded, results }: Result<"transaction">,
  ): Long<TxnResponse> => {
    const responses = results.map((result): ResponseOp => ({
      $typeName: "etcdserverpb.ResponseOp",
      response: responseOf(result),
    }));
    const answer = {
      $typeName: "etcdserverpb.TxnResponse",
      header: own,
      succeeded,
      responses,
    } as const;
    if (!isLong) return answer;
    const each = responses.map((one) => [inParts(one)]);
    return { ...answer, responses: [], parts: new Parts("responses", each) };
  };
  return answerOf(header, outermost);
}

/** `operation`, with its answer as its only part if that has parts. */
function inParts(operation: ResponseOp): Long<ResponseOp> {
  const { case: field, value } = operation.response;
  if (field === undefined || !("parts" in value)) return operation;
  return { ...operation, response: { case: undefined }, parts: new Parts(field, [[value]]) };
}

function rangesIn(result: OperationResult): (readonly KeyValue[])[] {
  if (result.kind === "transaction") return result.results.flatMap(rangesIn);
  return result.kind === "range" ? [result.entries] : [];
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
