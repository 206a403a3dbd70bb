import { hasCode } from "@quorate/core";
import { readSessions } from "@quorate/runtime";
import { type SnapshotSummary, summarizeSnapshot } from "@quorate/store";

/**
 * Reads the content of a snapshot to its end, whatever it is, and says what the store in it holds. Resolves with
 * undefined if it is the state of another state machine.
 */
export async function summarizeStore(
  content: AsyncIterable<Uint8Array>,
): Promise<SnapshotSummary | undefined> {
  const chunks = content[Symbol.asyncIterator]();
  async function* state(): AsyncIterable<Uint8Array> {
    // The sessions come first; a state from before sessions existed is read as it is.
    yield (await readSessions(chunks)).left;
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
      yield next.value;
    }
  }
  try {
    return await summarizeSnapshot(state());
  } catch (error) {
    if (!hasCode(error, "malformed") && !hasCode(error, "unsupported_version")) throw error;
    // Only the checksum at the end tells damage from another kind of state.
    while ((await chunks.next()).done !== true);
    return undefined;
  }
}
