// What a listener reads from its clients, without sockets and without a store, for fuzzers.
import { once } from "node:events";
import { Duplex } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { RaftError } from "@quorate/core";
import { served } from "../api/call.ts";
import { EtcdError } from "../api/errors.ts";
import { limitsOf } from "../api/options.ts";
import { Calls } from "../calls/calls.ts";
import { methodsOf } from "../calls/methods.ts";
import { ObjectReader, parseRequest } from "../gateway/json.ts";
import { healthService } from "../grpc/health.ts";
import { decodeRequest, MessageReader } from "../grpc/messages.ts";
import { serveGrpc } from "../grpc/stream.ts";
import { Connection } from "../http2/connection.ts";
import { parseListenUrl } from "../listeners/listen-url.ts";
import { Health } from "../proto/health_pb.ts";
import { TxnRequestSchema } from "../proto/rpc_pb.ts";

const bytesMax = 1000;

/** Serves a connection that sends `chunks` and ends. Rejects if anything throws, or is left behind. */
export async function tryHttp2(chunks: readonly Uint8Array[]): Promise<void> {
  const errors: unknown[] = [];
  const onError = (error: unknown): number => errors.push(error);
  const methods = methodsOf([served(Health, healthService)]);
  // So few that a short input has streams refused, or made to wait.
  const limits = limitsOf({ streamCountMax: 2 });
  const calls = new Calls({
    methods,
    cachedStatus: { leader: 1, isLearner: false, isNew: false, firstLeader: Promise.resolve() },
    limits,
    onError,
  });
  const client = { commonName: undefined, isPlainLoopback: true, account: calls.newAccount() };
  const socket = new Duplex({ read() {}, write: (_, __, done) => done() });
  const connection = new Connection(socket, {
    ...limits,
    // The same input must take the same course.
    sliceMs: Infinity,
    meter: client.account,
    onError,
    onRequest: (stream, headers) => serveGrpc(calls, client, stream, headers),
  });
  for (const chunk of chunks) {
    connection.receive(Buffer.from(chunk));
    await turn();
  }
  await once(socket.destroy(), "close");
  await turn();
  const { count, bufferedBytes } = calls;
  await calls.close();
  if (errors.length > 0) throw errors[0];
  if (count !== 0 || bufferedBytes !== 0) {
    throw new Error(`${count} calls hold ${bufferedBytes} bytes`);
  }
}

/**
 * Decodes the transactions in the body of a gRPC call. Throws `malformed` where a client would be
 * refused.
 */
export function tryGrpcBody(chunks: readonly Uint8Array[]): readonly object[] {
  return requestsOf(
    new MessageReader(bytesMax, true),
    chunks,
    (bytes) => decodeRequest(TxnRequestSchema, bytes).request,
  );
}

/**
 * Decodes the transactions in the body of a JSON call. Throws `malformed` where a client would be
 * refused.
 */
export function tryJsonBody(chunks: readonly Uint8Array[]): readonly object[] {
  return requestsOf(new ObjectReader(bytesMax), chunks, (json) =>
    parseRequest(TxnRequestSchema, json),
  );
}

/** Throws `invalid_options` unless a server can be told to listen at `url`. */
export function tryListenUrl(url: string): void {
  parseListenUrl(url);
}

function requestsOf<Item>(
  reader: { read(chunk: Buffer, take: (item: Item) => boolean): void },
  chunks: readonly Uint8Array[],
  requestOf: (item: Item) => object,
): readonly object[] {
  const requests: object[] = [];
  try {
    for (const chunk of chunks) {
      reader.read(Buffer.from(chunk), (item) => requests.push(requestOf(item)) > 0);
    }
  } catch (error) {
    throw error instanceof EtcdError ? new RaftError("malformed", error.message) : error;
  }
  return requests;
}
