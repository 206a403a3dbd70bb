import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import type { Network, Peer, Receiver } from "quorate";
import * as wire from "quorate/wire";

const frameBytesMax = 16 * 2 ** 20;

interface Link {
  readonly socket: Socket;
  /** The node that this one has called. Incoming links have none. */
  readonly to?: number;
  /** What the other node said about itself, once it is admitted. */
  hello?: wire.Hello;
}

function endpoint(address: string) {
  const { hostname, port } = new URL(`tcp://${address}`);
  return { host: hostname, port: Number(port) };
}

/** A network with one TCP socket for each direction. It does not authenticate its peers. */
export class SocketNetwork implements Network {
  readonly #server = createServer((socket) => this.#add({ socket }));
  readonly #links = new Set<Link>();
  readonly #leftOut = new Set<number>();
  readonly #self: { from: number; clusterId: string; address: string };
  #peers = new Map<number, Peer>();
  #removed = new Set<number>();
  #incarnation: Uint8Array = new Uint8Array(16);
  #receiver: Receiver | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(from: number, clusterId: string, addresses: ReadonlyMap<number, string>) {
    this.#self = { from, clusterId, address: addresses.get(from) ?? "" };
    this.setPeers([...addresses].map(([id, address]) => ({ id, address, incarnation: undefined })));
  }

  async open(receiver: Receiver, incarnation = this.#incarnation): Promise<void> {
    this.#receiver = receiver;
    this.#incarnation = incarnation;
    this.#server.maxConnections = 64;
    await once(this.#server.listen(endpoint(this.#self.address)), "listening");
    this.#timer = setInterval(() => this.#reconnect(), 50);
  }

  send(to: number, chunks: readonly Uint8Array[]): boolean {
    const link = this.#linkTo(to);
    if (!link?.hello || link.socket.writableLength > frameBytesMax) return false;
    link.socket.write(Buffer.concat(chunks));
    return true;
  }

  setPeers(peers: readonly Peer[]): void {
    const before = this.#peers;
    this.#peers = new Map(peers.map((peer) => [peer.id, peer]));
    for (const id of before.keys()) if (!this.#peers.has(id)) this.#leftOut.add(id);
  }

  setRemoved(ids: readonly number[]): void {
    this.#removed = new Set(ids);
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#receiver = undefined;
    for (const link of this.#links) this.#drop(link, "closed");
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #linkTo(id: number): Link | undefined {
    return [...this.#links].find((link) => link.to === id);
  }

  /** Drops former peers, and calls all peers and all nodes that have called this one. */
  #reconnect(): void {
    const wanted = new Map([...this.#peers].map(([id, peer]) => [id, peer.address]));
    for (const link of this.#links) {
      if (!link.hello) continue;
      const { from, address = "" } = link.hello;
      if (this.#leftOut.has(from) || this.#removed.has(from) || this.#hasOtherLog(link.hello)) {
        this.#drop(link, "no longer a peer");
      } else if (!link.to) wanted.set(from, address);
    }
    this.#leftOut.clear();
    for (const [to, address] of wanted) {
      if (to === this.#self.from || this.#removed.has(to) || this.#linkTo(to)) continue;
      if (address && URL.canParse(`tcp://${address}`)) {
        this.#add({ socket: connect(endpoint(address)), to });
      }
    }
  }

  #add(link: Link): void {
    const { socket, to } = link;
    const reader = new wire.FrameReader({ frameBytesMax });
    this.#links.add(link);
    socket.setNoDelay().setKeepAlive(true, 5000);
    socket.setTimeout(5000, () => this.#drop(link, "no hello"));
    socket.on("error", (error) => this.#drop(link, error.message));
    socket.on("close", () => this.#drop(link, "closed"));
    socket.on("data", (chunk: Buffer) => {
      try {
        for (const frame of reader.push(chunk)) {
          if (this.#links.has(link)) this.#receive(link, frame);
        }
      } catch (error) {
        socket.destroy(new Error(String(error)));
      }
    });
    if (to) this.#greet(socket, to);
  }

  #greet(socket: Socket, to: number): void {
    const hello = { ...this.#self, to, incarnation: this.#incarnation, protocolVersion: 1 };
    socket.write(Buffer.concat(wire.encodeFrame("hello", wire.encodeHello(hello))));
  }

  #receive(link: Link, frame: wire.Frame): void {
    if (link.to && frame.type === "refusal") this.#receiver?.onRemoved(link.to);
    else if (!link.hello) this.#admit(link, wire.decodeHello(frame.payload));
    else if (!this.#hasOtherLog(link.hello)) this.#receiver?.onFrame(link.hello.from, frame);
  }

  #admit(link: Link, hello: wire.Hello): void {
    const { from: id, to, clusterId, incarnation, address = "" } = hello;
    if (clusterId !== this.#self.clusterId || to !== this.#self.from || this.#hasOtherLog(hello)) {
      return this.#drop(link, "wrong identity");
    }
    if (this.#removed.has(id)) {
      if (!link.to) link.socket.write(Buffer.concat(wire.encodeFrame("refusal", [])));
      return this.#drop(link, "removed");
    }
    link.hello = hello;
    link.socket.setTimeout(0);
    if (link.to) return this.#receiver?.onConnected(id, incarnation);
    this.#greet(link.socket, id);
    const peer = this.#peers.get(id);
    if (!peer?.incarnation || peer.address !== address) {
      this.#receiver?.onPeerSeen({ id, address, incarnation });
    }
  }

  #hasOtherLog({ from, incarnation }: wire.Hello): boolean {
    const known = this.#peers.get(from)?.incarnation;
    return known !== undefined && Buffer.compare(known, incarnation) !== 0;
  }

  #drop(link: Link, reason: string): void {
    if (!this.#links.delete(link)) return;
    link.socket.end(); // Queued frames get a second to leave.
    setTimeout(() => link.socket.destroy(), 1000).unref();
    if (link.to && link.hello) this.#receiver?.onDisconnected(link.to, reason);
  }
}
