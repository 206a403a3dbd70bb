import { asError } from "@quorate/core";
import type { BufferPort } from "@quorate/runtime";
import { isOwnBuffer, ownBufferBytesMin } from "@quorate/wire";
import { isBun, isDeno } from "../system/host.ts";
import { SendQueue } from "./send-queue.ts";

/** Takes the memory from a buffer, and gives it to the allocator at once. */
type Release = (buffer: ArrayBuffer) => void;

/**
 * Returns the port for a replica whose disk and network this package created, if buffers can be freed.
 * Of Bun and Deno it is not known when their sockets are done with a buffer.
 *
 * Node.js 20 has no method for that, and lets 64 MiB of dead buffers pile up. A witness is meant for a small
 * machine, so there it takes a slower way.
 */
export function nodeBuffers(isWitness = false): BufferPort | undefined {
  if (isBun() || isDeno()) return undefined;
  const release = releaseByMethod() ?? (isWitness ? releaseByMessage() : undefined);
  if (release === undefined) return undefined;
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
        release(buffer);
      } catch (error) {
        // A state machine may have detached the buffer of its command, or marked it as untransferable.
        if (asError(error).name !== "TypeError") throw error;
      }
    },
  };
}

function releaseByMethod(): Release | undefined {
  const transfer: unknown = Reflect.get(ArrayBuffer.prototype, "transfer");
  if (typeof transfer !== "function") return undefined;
  return (buffer) => void Reflect.apply(transfer, buffer, [0]);
}

/** A closed port still takes the buffers of a message, and then drops the message. */
function releaseByMessage(): Release {
  const { port1 } = new MessageChannel();
  port1.close();
  return (buffer) => port1.postMessage(undefined, [buffer]);
}
