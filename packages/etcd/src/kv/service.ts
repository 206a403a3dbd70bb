import { RaftError } from "@quorate/core";
import {
  CompactedError,
  glanceAt,
  noLease,
  type PutOperation,
  type StoreReadOptions,
} from "@quorate/store";
import type { Call, Handlers } from "../api/call.ts";
import { etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import {
  DeleteRangeRequestSchema,
  type KV,
  PutRequestSchema,
  TxnRequestSchema,
} from "../proto/rpc_pb.ts";
import { deleteAnswer, putAnswer, rangeAnswer, resultOf, transactionAnswer } from "./answers.ts";
import { bounded } from "./bounds.ts";
import { deleteOf, putOf, rangeOf } from "./requests.ts";
import { checkSize, costOf } from "./sizes.ts";
import { Transaction } from "./transaction.ts";

/** The service KV: reads, writes, transactions and compaction. */
export function kvService(node: EtcdNode): Handlers<typeof KV> {
  const { requestBytesMax, operationCountMax } = node.limits;
  return {
    async range(request, call) {
      const range = rangeOf(request);
      const store = await node.enter(call);
      const page = await store.range(range, readingOptions(node, call, request.serializable));
      return rangeAnswer(node.header(page.revision), page);
    },

    async put(request, call) {
      const put = putOf(request);
      const store = await node.enter(call);
      const size = { bytes: put.key.length + put.value.length, partCount: 1 };
      checkSize(PutRequestSchema, request, size, requestBytesMax);
      await node.admit(costOf(put));
      try {
        const { revision, result } = await store.write(put, node.options(call));
        return putAnswer(node.header(revision), resultOf("put", result));
      } catch (error) {
        throw (await lacksKeyAndLease(node, put, error)) ? etcdError("leaseNotFound") : error;
      }
    },

    async deleteRange(request, call) {
      const operation = deleteOf(request);
      const store = await node.enter(call);
      const size = { bytes: request.key.length + request.rangeEnd.length, partCount: 1 };
      checkSize(DeleteRangeRequestSchema, request, size, requestBytesMax);
      const { revision, result } = await store.write(operation, node.options(call));
      return deleteAnswer(node.header(revision), resultOf("delete", result));
    },

    async txn(request, call) {
      const transaction = new Transaction(request, operationCountMax);
      const { operation, writeCount, isSerializable } = transaction;
      const store = await node.enter(call);
      if (writeCount > 0) checkSize(TxnRequestSchema, request, transaction, requestBytesMax);
      const cost = costOf(operation);
      if (cost > 0) await node.admit(cost);
      const { revision, result } = await (writeCount > 0
        ? store.write(operation, node.options(call))
        : store.read(operation, readingOptions(node, call, isSerializable)));
      return transactionAnswer(node.header(revision), resultOf("transaction", result));
    },

    async compact(request, call) {
      const store = await node.enter(call);
      try {
        const { revision } = await store.compact(bounded(request.revision), node.options(call));
        return { header: node.header(revision) };
      } catch (error) {
        // With all its history, the store has nothing before revision 0 to forget, but etcd has no objection.
        const isWhole = error instanceof CompactedError && error.compactedRevision === 0;
        if (isWhole && request.revision === 0n) return { header: node.header() };
        throw error;
      }
    },
  };
}

function readingOptions(node: EtcdNode, call: Call, isSerializable: boolean): StoreReadOptions {
  const { timeoutMs } = node.options(call);
  return { timeoutMs, consistency: isSerializable ? "local" : "linearizable" };
}

/** The store misses the key first, and so does etcd within a transaction; but in a lone put, the lease. */
async function lacksKeyAndLease(
  node: EtcdNode,
  { lease = noLease }: PutOperation,
  error: unknown,
): Promise<boolean> {
  if (lease === noLease || !(error instanceof RaftError) || error.code !== "key_not_found") {
    return false;
  }
  return !(await glanceAt(node.store, { consistency: "local" }, lease)).hasLease;
}
