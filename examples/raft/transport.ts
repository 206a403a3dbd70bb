import type { Server } from "node:http";
import type { Message, NodeId } from "quorate";
import { decodeMessage, encodeMessage } from "quorate/wire";
import { WebSocket, WebSocketServer } from "ws";

const bufferedBytesMax = 16 * 2 ** 20;
/** How long a peer may take to accept a connection, or to answer a ping. */
const answerMs = 5000;

/** Sends messages over one WebSocket for each peer. Raft repeats what is lost, so nothing is retried here. */
export class Transport {
  readonly #addresses: ReadonlyMap<NodeId, string>;
  readonly #sockets = new Map<NodeId, WebSocket>();

  constructor(addresses: ReadonlyMap<NodeId, string>) {
    this.#addresses = addresses;
  }

  /** Returns false if the message was dropped at once. Otherwise it may still be lost. */
  send(message: Message): boolean {
    const socket = this.#sockets.get(message.to);
    if (socket === undefined) return this.#connect(message);
    if (socket.readyState !== WebSocket.OPEN || socket.bufferedAmount > bufferedBytesMax) {
      return false;
    }
    socket.send(encodeMessage(message));
    return true;
  }

  #connect(first: Message): boolean {
    const address = this.#addresses.get(first.to);
    if (address === undefined) return false;
    const socket = new WebSocket(`ws://${address}`);
    this.#sockets.set(first.to, socket);
    // A machine that vanishes does not close its connections.
    const silence = setTimeout(() => socket.terminate(), answerMs);
    const pings = setInterval(() => socket.readyState === WebSocket.OPEN && socket.ping(), 1000);
    socket.on("pong", () => silence.refresh());
    socket.on("open", () => socket.send(encodeMessage(first)));
    socket.on("error", () => socket.terminate());
    socket.on("close", () => {
      clearTimeout(silence);
      clearInterval(pings);
      this.#sockets.delete(first.to);
    });
    return true;
  }
}

/** Passes the messages that peers send to `server` on to `receive`. */
export function acceptPeers(server: Server, receive: (message: Message) => void): void {
  new WebSocketServer({ server }).on("connection", (socket, request) => {
    socket.on("error", () => socket.terminate());
    // Any web page may open a WebSocket to localhost, but its browser then sends this header.
    if (request.headers.origin !== undefined) return socket.terminate();
    socket.on("message", (bytes: Buffer) => {
      let message: Message;
      try {
        message = decodeMessage(bytes);
      } catch (error) {
        console.warn(`A peer has sent something other than a message: ${String(error)}`);
        return socket.terminate();
      }
      receive(message);
    });
  });
}
