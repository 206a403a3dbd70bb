import { bytesOf, frameTypeOf, mayHaveAppends } from "@quorate/wire";

/** A frame of up to this many bytes holds up no other for long, and is never split. */
export const smallFrameBytesMax: number = 16 * 1024;

/** There is a result for every forwarded command, so longer ones could fill a link. */
const smallResultBytesMax = 1024;

/**
 * Decides which frames for one peer have priority, and may overtake the data that waits for a full link.
 * Heartbeats, votes, acknowledgements and small calls may, which is safe since Raft allows any order of messages.
 * Appends keep their order, even empty ones, which a follower would otherwise reject. So do forwarded commands,
 * their results, and snapshots.
 */
export class Overtaking {
  /** Whether a long result may be waiting. Later results, however short, must then not pass it. */
  #mayResultWait = false;

  /** Whether `frame`, which is about to be sent, may overtake the `waitingBytes` before it. */
  allows(frame: readonly Uint8Array[], waitingBytes: number): boolean {
    if (waitingBytes === 0) this.#mayResultWait = false;
    switch (frameTypeOf(frame)) {
      case "raft":
        return !mayHaveAppends(frame);
      case "forward-result":
        this.#mayResultWait ||= bytesOf(frame) > smallResultBytesMax;
        return !this.#mayResultWait;
      case "call":
      case "call-result":
      case "snapshot-receipt":
        return bytesOf(frame) <= smallFrameBytesMax;
      default:
        return false;
    }
  }
}
