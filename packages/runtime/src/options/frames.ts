import type { RaftOptions } from "@quorate/core";

const mebi = 1_048_576;

/** The largest frame that the network over TCP accepts by default, in bytes. */
export const frameBytesMaxDefault = 16_777_216;

/** From this many bytes on, the size of a message may be the reason why a network does not deliver it. */
export const largeMessageBytes = 16_000;

/** Returns the advice for a large message that was not answered. Its sender cannot tell why it was not. */
export function sizeAdvice(bytes: number): string {
  return `Check that the network carries a message of ${bytes} bytes, which travels in one frame`;
}

/**
 * Returns how large a frame every network must carry, in bytes. One frame holds one of these: up to 1 MiB of
 * messages and one more message, whose entries may double in size when encoded if they are tiny; one whole
 * command; or everything that is known about the members, which is at most 1 MiB.
 */
export function requiredFrameBytes(
  raft?: Pick<RaftOptions, "messageBytesMax" | "commandBytesMax">,
): number {
  const { messageBytesMax = mebi / 4, commandBytesMax = 4 * mebi } = raft ?? {};
  return 2 * (mebi + messageBytesMax) + Math.max(mebi, commandBytesMax);
}
