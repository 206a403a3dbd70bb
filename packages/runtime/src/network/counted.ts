import { at, type NodeId } from "@quorate/core";
import type { Network, Receiver } from "../api/ports.ts";
import { passingOn, WrappedNetwork } from "./wrapped.ts";

/** A network that counts the frames and bytes that pass through it, and changes nothing. */
export class CountedNetwork extends WrappedNetwork {
  /** Since the start. Frames that were dropped are not counted as sent. */
  readonly sent: { frames: number; bytes: number; droppedFrames: number } = {
    frames: 0,
    bytes: 0,
    droppedFrames: 0,
  };
  /** Since the start. Bytes are those of payloads. */
  readonly received: { frames: number; bytes: number } = { frames: 0, bytes: 0 };
  readonly #network: Network;

  constructor(network: Network) {
    super(network);
    this.#network = network;
  }

  open(receiver: Receiver, incarnation?: Uint8Array): Promise<void> {
    const { received } = this;
    const counting: Receiver = {
      ...passingOn(receiver),
      onFrame: (from, frame) => {
        received.frames++;
        received.bytes += frame.payload.length;
        receiver.onFrame(from, frame);
      },
    };
    return this.#network.open(counting, incarnation);
  }

  send(to: NodeId, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const { sent } = this;
    if (!this.#network.send(to, chunks, onSent)) {
      sent.droppedFrames++;
      return false;
    }
    sent.frames++;
    for (let offset = 0; offset < chunks.length; offset++) sent.bytes += at(chunks, offset).length;
    return true;
  }
}
