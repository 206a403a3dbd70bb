// Each question to an instance has its own connection, which begins with a `call` frame instead of a hello.
import type { LookupFunction, Socket } from "node:net";
import { RaftError } from "@quorate/core";
import { formingTimes, instanceMessageBytesMax } from "@quorate/forming";
import { blockedPeerHint, encodeAnswer, methods } from "@quorate/runtime";
import {
  decodeCall,
  decodeCallResult,
  encodeCall,
  encodeFrame,
  type Frame,
  FrameReader,
} from "@quorate/wire";
import { isPeerAddress, parseAddress } from "../addresses/address.ts";
import { connectionFailure, wasRefused } from "../addresses/connection-failure.ts";
import { dial } from "../network/dial.ts";
import { readRefusal } from "../network/handshake.ts";
import { systemCode } from "../system/system-code.ts";
import type { PeerTls } from "../tls/peers.ts";

/** The maximum length of the frame of a question or an answer, in bytes. */
export const questionFrameBytesMax: number = instanceMessageBytesMax + 1024;

/** What an instance needs in order to connect to others. */
export interface Asker {
  readonly tls: PeerTls | undefined;
  readonly lookup: LookupFunction;
  /** The connections of the questions that are still open. */
  readonly sockets: Set<Socket>;
}

/** Sends one question over a new connection. Resolves and rejects as `Endpoint.ask` describes. */
export function ask(
  asker: Asker,
  address: string,
  payload: Uint8Array,
  timeoutMs: number,
): Promise<Uint8Array> {
  if (!isPeerAddress(address)) {
    return Promise.reject(new RaftError("unavailable", "that is no address"));
  }
  const { tls, lookup, sockets } = asker;
  const connectMs = Math.min(timeoutMs, formingTimes.connect);
  const dialed = dial(parseAddress(address), { tls, lookup, timeoutMs: connectMs });
  const { socket } = dialed;
  // Without a connection, the deadline of `dial` comes first.
  const deadline = setTimeout(() => {
    socket.destroy(new Error(`no answer within ${Math.round(timeoutMs)} ms; ${blockedPeerHint}`));
  }, timeoutMs);
  socket.once("connect", () => clearTimeout(dialed.deadline));
  const reader = new FrameReader({ frameBytesMax: questionFrameBytesMax });
  let result: Uint8Array | RaftError | undefined;
  const end = (outcome: Uint8Array | RaftError): void => {
    result ??= outcome;
    socket.destroy();
  };
  sockets.add(socket);
  socket.once(tls === undefined ? "connect" : "secureConnect", () => {
    const problem = tls?.problemOf(socket);
    if (problem !== undefined) return end(problem);
    const call = encodeCall({ requestId: 1, method: methods.askInstance, payload, timeoutMs });
    socket.write(Buffer.concat(encodeFrame("call", call)));
  });
  socket.on("data", (bytes: Buffer) => {
    try {
      const [frame] = reader.push(bytes);
      if (frame !== undefined) end(resultOf(frame));
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      end(
        new RaftError(
          "malformed",
          "the program that answers there is not a Quorate instance: check the port",
        ),
      );
    }
  });
  socket.on("error", (error: Error) => end(failureOf(error, tls)));
  return new Promise((resolve, reject) => {
    socket.once("close", () => {
      clearTimeout(dialed.deadline);
      clearTimeout(deadline);
      sockets.delete(socket);
      if (result instanceof Uint8Array) resolve(result);
      else {
        reject(
          result ??
            new RaftError("deadline_exceeded", "the connection has ended without an answer"),
        );
      }
    });
  });
}

/**
 * Answers the question in `frame`, and ends the connection. A malformed question is answered with an error.
 */
export async function answer(
  socket: Socket,
  frame: Frame,
  answerOf: (question: Uint8Array) => Promise<Uint8Array>,
): Promise<void> {
  let result: Uint8Array | RaftError;
  try {
    const { method, payload } = decodeCall(frame.payload);
    if (method !== methods.askInstance) {
      throw new RaftError("unknown_message", `there is no method ${method}`);
    }
    result = await answerOf(payload);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    result = error;
  }
  socket.end(Buffer.concat(encodeFrame("call-result", encodeAnswer(1, result))));
}

function resultOf({ type, payload }: Frame): Uint8Array | RaftError {
  if (type === "call-result") {
    const result = decodeCallResult(payload);
    return result.ok ? result.result : new RaftError(result.code, result.message);
  }
  const { code, reason } = readRefusal(payload);
  if (code === "unauthenticated") {
    return new RaftError(code, `it refuses this instance, since ${reason}`);
  }
  return new RaftError(
    "wrong_identity",
    "that is a fixed member of a group, which lets no instance in",
  );
}

function failureOf(error: Error, tls: PeerTls | undefined): RaftError {
  const failure = tls?.failureOf(error, "called node");
  if (failure !== undefined) return failure;
  const isAbsent = wasRefused(error) || systemCode(error) === "ENOTFOUND";
  return new RaftError(isAbsent ? "unavailable" : "deadline_exceeded", connectionFailure(error));
}
