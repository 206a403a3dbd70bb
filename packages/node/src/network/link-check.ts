import type net from "node:net";
import { confirmMs, type LinkHealth, type LinkProbe } from "@quorate/runtime";
import { spareFactor, spareFrame } from "./handshake.ts";
import type { TcpLimits } from "./options.ts";
import type { SendQueue } from "./send-queue.ts";

/** An outgoing connection that is open. */
export interface Checked {
  readonly socket: net.Socket;
  readonly queue: SendQueue;
  readonly linkProbe: LinkProbe;
  /** Whether it may take longer to find out that it is broken. */
  readonly isSpare: () => boolean;
}

/**
 * A function to call every `confirmMs`, which ends the connection if that is unfit. One that is spare, and no
 * longer new, is checked less often, and the other side is told so.
 */
export function newCheck(
  { socket, queue, linkProbe, isSpare }: Checked,
  { deadConnectionMs }: Pick<TcpLimits, "deadConnectionMs">,
): () => void {
  let callCount = 0;
  let isSeldom = false;
  return () => {
    const wanted = ++callCount * confirmMs > deadConnectionMs && isSpare();
    if (wanted !== isSeldom && queue.push(spareFrame(wanted), "urgent")) isSeldom = wanted;
    if (isSeldom && callCount % spareFactor !== 0) return;
    const health = linkProbe.check(queue, performance.now());
    if (health !== "works") socket.destroy(new Error(reasons[health](deadConnectionMs)));
  };
}

/** Why a connection is given up that a check found unfit, after `deadMs` if that is what it took. */
const reasons: Readonly<Record<Exclude<LinkHealth, "works">, (deadMs: number) => string>> = {
  silent: (deadMs) => `nothing was received from the peer for ${Math.round(deadMs)} ms`,
  stuck: (deadMs) => `the peer received nothing of what was sent for ${Math.round(deadMs)} ms`,
  "probe-lost": () => "large packets do not reach the peer, so only small ones are sent",
  "worth-a-try": () => "made anew to find out whether large packets reach the peer again",
};
