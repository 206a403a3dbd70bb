import { type Message, type NodeId, none, type Term } from "@quorate/core";
import type { Clock, Network, Peer } from "@quorate/runtime";
import type { LoopbackFrame } from "@quorate/runtime/testing";
import {
  decodeBatch,
  decodeFrame,
  encodeBatch,
  encodeFrame,
  type Frame,
  type FrameType,
} from "@quorate/wire";

/** A message of Raft, or a frame of another type, whose term is `none`. */
export type Traffic =
  | Message
  | { readonly kind: FrameType; readonly from: NodeId; readonly to: NodeId; readonly term: Term };

/** How often traffic that is held tries to arrive, in milliseconds. */
const holdMs = 5;

/** Loses and delays single messages on their way to replicas. Unlike `hub.cut`, it ends no connection. */
export class Links {
  /** Whether traffic that is about to arrive is lost. */
  loses: ((traffic: Traffic) => boolean) | undefined;
  /** Whether traffic that is about to arrive stays on its way for now. */
  holds: ((traffic: Traffic) => boolean) | undefined;
  /** Whether the network refuses to send a frame of this type, as if its queue were full. */
  refuses: ((type: FrameType) => boolean) | undefined;
  /** How long the frames to a node take, in milliseconds. */
  readonly delayMs: Map<NodeId, number> = new Map();
  /** The peers and the removed nodes of which each replica has last told its network. */
  readonly peers: Map<NodeId, readonly Peer[]> = new Map();
  readonly removed: Map<NodeId, readonly NodeId[]> = new Map();

  readonly #arrivals = new Map<NodeId, (from: NodeId, frame: Frame) => void>();

  /** Delivers a copy of a frame to the latest run of its receiver, as a network does that repeats it. */
  repeat({ from, to, frame }: LoopbackFrame): void {
    this.#arrivals.get(to)?.(from, { type: frame.type, payload: frame.payload.slice() });
  }

  /** Sets `loses`, so that all traffic from and to these nodes is lost. */
  silence(...ids: readonly NodeId[]): void {
    this.loses = ({ from, to }) => ids.includes(from) || ids.includes(to);
  }

  /** Returns `network`, which is that of node `id`, with these faults. */
  around(network: Network, id: NodeId, clock: Clock): Network {
    const open: Network["open"] = (receiver, incarnation) => {
      const arrive = (from: NodeId, frame: Frame): void => {
        const { passing, held } = this.#sort(from, id, frame);
        if (held !== undefined) clock.setTimer(holdMs, () => arrive(from, held));
        if (passing !== undefined) receiver.onFrame(from, passing);
      };
      const onFrame = (from: NodeId, frame: Frame): void => {
        const delayMs = this.delayMs.get(id);
        if (delayMs === undefined) arrive(from, frame);
        else clock.setTimer(delayMs, () => arrive(from, frame));
      };
      this.#arrivals.set(id, onFrame);
      return network.open({ ...receiver, onFrame }, incarnation);
    };
    return {
      ...network,
      open,
      send: (to, chunks, onSent) =>
        this.refuses?.(decodeFrame(chunks).type) !== true && network.send(to, chunks, onSent),
      setPeers: (peers) => {
        this.peers.set(id, peers);
        network.setPeers(peers);
      },
      setRemoved: (ids) => {
        this.removed.set(id, ids);
        network.setRemoved(ids);
      },
    };
  }

  /** Splits `frame` into the part that arrives now, and the part that is held. */
  #sort(from: NodeId, to: NodeId, frame: Frame): { [fate in Fate]?: Frame | undefined } {
    if (this.loses === undefined && this.holds === undefined) return { passing: frame };
    if (frame.type !== "raft") {
      return { [this.#fateOf({ kind: frame.type, from, to, term: none })]: frame };
    }
    const messages = decodeBatch(frame.payload);
    const fates = messages.map((message) => this.#fateOf(message));
    const part = (fate: Fate): Frame | undefined => {
      const some = messages.filter((_, at) => fates[at] === fate);
      if (some.length === 0) return undefined;
      if (some.length === messages.length) return frame;
      return decodeFrame(encodeFrame("raft", encodeBatch(some)));
    };
    return { passing: part("passing"), held: part("held") };
  }

  #fateOf(traffic: Traffic): Fate {
    if (this.loses?.(traffic) === true) return "lost";
    return this.holds?.(traffic) === true ? "held" : "passing";
  }
}

type Fate = "passing" | "held" | "lost";
