import { joinChunks, type NodeId } from "@quorate/core";
import type { Clock, Network } from "@quorate/runtime";

/** The links of a group in memory, each of which sends its frames one after another, at a limited rate. */
export class NarrowLinks {
  /** The rate of a link, which a test may change at any time. */
  bytesPerMs: (from: NodeId, to: NodeId) => number = () => Infinity;
  /** How many bytes all links have taken. */
  sentBytes = 0;

  /** Returns `network` with such links. Like a kernel, they take everything, and do not tell what waits. */
  wrap(from: NodeId, network: Network, clock: Clock): Network {
    const freeAt = new Map<NodeId, number>();
    const send: Network["send"] = (to, chunks) => {
      const rate = this.bytesPerMs(from, to);
      const startMs = Math.max(freeAt.get(to) ?? 0, clock.now());
      if (rate === Infinity && startMs === clock.now()) return network.send(to, chunks);
      const frame = joinChunks(chunks).slice();
      const endMs = startMs + frame.length / rate;
      this.sentBytes += frame.length;
      freeAt.set(to, endMs);
      clock.setTimer(endMs - clock.now(), () => network.send(to, [frame]));
      return true;
    };
    return { ...network, send };
  }
}
