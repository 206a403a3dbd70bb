import { type AbortSignalLike, type Pipe, pipeBackup } from "@quorate/runtime";
import type { OperatedReplica } from "../http/admin-calls.ts";
import type { StreamedBody } from "../http/answer.ts";

/**
 * Begins a backup of `replica`, and resolves with its file once that has a first byte. Until then it rejects as
 * `backUpReplica` does. After a later failure, the chunks end with the error.
 */
export async function streamBackup(
  replica: OperatedReplica,
  signal: AbortSignalLike,
): Promise<StreamedBody> {
  const pipe = pipeBackup(replica, { signal });
  const chunks = chunksOf(await pipe.read(), pipe);
  return { bytes: undefined, chunks, close: async () => pipe.fail() };
}

async function* chunksOf(first: Uint8Array | undefined, pipe: Pipe): AsyncGenerator<Uint8Array> {
  for (let chunk = first; chunk !== undefined; chunk = await pipe.read()) yield chunk;
}
