import { asError } from "@quorate/core";
import type { BufferPort } from "@quorate/runtime";
import { isOwnBuffer, ownBufferBytesMin } from "@quorate/wire";
import { isBun, isDeno } from "../system/host.ts";
import { SendQueue } from "./send-queue.ts";

/**
 * Returns the port for a replica whose disk and network this package created, if buffers can be freed.
 * Of Bun and Deno it is not known when their sockets are done with a buffer.
 */
export function nodeBuffers(): BufferPort | undefined {
  if (isBun() || isDeno()) return undefined;
  return {
    bufferBytesMin: ownBufferBytesMin,
    // The core copies shorter commands, so their buffers die young.
    commandBytesMin: 512,
    // A `FrameReader` allocates a buffer for one frame only.
    isAlone: ({ buffer }) => isOwnBuffer(buffer),
    unsent: () => SendQueue.unsentBuffers(),
    free(buffer) {
      if (!isOwnBuffer(buffer)) return;
      try {
        // A view that is left has no bytes, and never another's.
        buffer.transfer(0);
      } catch (error) {
        // A state machine may have detached the buffer of its command, or marked it as untransferable.
        if (asError(error).name !== "TypeError") throw error;
      }
    },
  };
}
