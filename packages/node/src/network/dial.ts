import net, { type LookupFunction } from "node:net";
import { blockedPeerHint } from "@quorate/runtime";
import type { Address } from "../addresses/address.ts";
import { type PeerTls, socketOptions } from "../tls/peers.ts";

/** How to connect to a peer. */
export interface DialOptions {
  readonly tls: PeerTls | undefined;
  readonly lookup: LookupFunction;
  /** How long to look up the name; and then, how long until the peer has welcomed this node. */
  readonly timeoutMs: number;
}

/**
 * Starts to connect to `address`. The connection ends with an error that says what took too long, unless
 * `deadline` is cleared in time.
 */
export function dial(
  address: Address,
  { tls, lookup, timeoutMs }: DialOptions,
): { readonly socket: net.Socket; readonly deadline: NodeJS.Timeout } {
  const socket =
    tls?.connect(address, lookup) ?? net.connect({ ...address, ...socketOptions, lookup });
  let missing = net.isIP(address.host) === 0 ? `address for ${address.host}` : "connection";
  let advice =
    missing === "connection"
      ? ""
      : "; check the name servers of this machine, and whether other work fills the thread pool of Node.js";
  const deadline = setTimeout(() => {
    socket.destroy(new Error(`no ${missing} within ${Math.round(timeoutMs)} ms${advice}`));
  }, timeoutMs);
  const next = (what: string, then = ""): void => {
    missing = what;
    advice = then;
  };
  socket.once("lookup", () => {
    // It is also called when the attempt is over.
    if (socket.connecting) deadline.refresh();
    next("connection");
  });
  const hint = `; ${blockedPeerHint}`;
  socket.once("connect", () =>
    next(tls === undefined ? "welcome" : "end of the TLS handshake", hint),
  );
  socket.once("secureConnect", () => next("welcome", hint));
  return { socket, deadline };
}
