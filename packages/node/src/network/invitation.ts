import net from "node:net";
import { type NodeId, none, RaftError } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { decodeHello, FrameReader } from "@quorate/wire";
import { parseAddress } from "../addresses/address.ts";
import { NodeClock } from "../system/clock.ts";
import { PeerTls, type PeerTlsOptions, socketOptions } from "../tls/peers.ts";
import { handshakeFrameBytesMax, type RefusedConnection, RefusalReporter } from "./handshake.ts";
import { listenError } from "./listener.ts";
import { PendingHandshakes, type PendingConnection } from "./pending-handshakes.ts";

/** The identity that a group expects the node at some address to have. */
export interface Invitation {
  readonly id: NodeId;
  readonly clusterId: string;
}

/** Where and how long to wait for an invitation. */
export interface InvitationOptions {
  /** Where the node is going to listen for its peers. */
  readonly listen: string;
  /**
   * The TLS options of the node. `verifyNode` is left out, because a certificate cannot name a node
   * whose id is not known yet.
   */
  readonly tls?: Omit<PeerTlsOptions, "verifyNode"> | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Called for connections that are refused, once per distinct reason. Must not throw. */
  readonly onRefused?: ((refusal: RefusedConnection) => void) | undefined;
}

const limits = { handshakeTimeoutMs: 5000, handshakeCountMax: 64 };

/**
 * Finds out the id of a node that somebody has added to a group without telling it. The members
 * keep connecting to its address, and say which node they want. This function listens until one
 * does, and then releases the port.
 *
 * Rejects with `invalid_options` if it cannot listen, with `unavailable` if nobody connects in
 * time, and with `aborted` if the signal aborts.
 */
export async function awaitInvitation(options: InvitationOptions): Promise<Invitation> {
  const { listen, timeoutMs, signal, onRefused = () => {} } = options;
  const address = parseAddress(listen);
  const nobody = { id: none, clusterId: "" };
  const tls = options.tls && new PeerTls({ ...options.tls, verifyNode: false }, nobody);
  const reporter = new RefusalReporter(onRefused, () => performance.now());
  const server = net.createServer(socketOptions);
  let leave = (): void => {};
  try {
    const invited = new Promise<Invitation>((resolve, reject) => {
      const handshakes = new PendingHandshakes({
        limits,
        tls,
        onGuest: (guest) => hear(guest, resolve),
        onRefused: (refusal) => reporter.refused(refusal),
      });
      const abort = (): void => reject(new RaftError("aborted", "nobody waits for the start"));
      leave = () => {
        signal?.removeEventListener("abort", abort);
        handshakes.clear();
      };
      server.on("connection", (socket) => handshakes.enter(socket));
      server.on("error", (error) => reject(listenError(address, error)));
      server.listen({ ...address, exclusive: true }, () => {
        if (signal?.aborted === true) abort();
        else signal?.addEventListener("abort", abort);
      });
    });
    const invitation = await new Scope(new NodeClock()).within(timeoutMs, invited);
    if (invitation !== undefined) return invitation;
    const silence = `no member of a group has called ${listen} within ${Math.round(timeoutMs)} ms`;
    throw new RaftError("unavailable", silence);
  } finally {
    leave();
    tls?.close();
    await new Promise((closed) => server.close(closed));
  }
}

/** Reads the hello of `guest`, which gets no answer: it calls again. */
function hear({ socket }: PendingConnection, onInvited: (invitation: Invitation) => void): void {
  const reader = new FrameReader({ frameBytesMax: handshakeFrameBytesMax });
  socket.on("data", (bytes: Buffer) => {
    try {
      const [frame] = reader.push(bytes);
      if (frame === undefined) return;
      const hello = frame.type === "hello" ? decodeHello(frame.payload) : undefined;
      if (hello !== undefined) onInvited({ id: hello.to, clusterId: hello.clusterId });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    }
    socket.destroy();
  });
}
