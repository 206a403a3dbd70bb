import { joinChunks, RaftError } from "@quorate/core";
import { isObject, itemsOf, kindOf } from "../values/plain.ts";
import { firstFormat, type Formats, ownFormats, type TypedFormat } from "./format.ts";
import { headBytes, headOf } from "./head.ts";

/**
 * Everything that typed state replicates: the names of the initial fields that the state has had,
 * and the state itself.
 */
export type Image = readonly [known: Set<unknown>, state: object];

const lengthBytes = 4;

/** What a snapshot holds: an `Image`, and what its replica knew about the commands of the members. */
export type Saved = readonly [...Image, registry: unknown];

/** The chunks of a snapshot, from the blocks of an encoded `Saved`. */
export async function* snapshotChunks(
  format: TypedFormat,
  blocks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield headOf(format.number);
  for await (const block of blocks) {
    const length = new DataView(new ArrayBuffer(lengthBytes));
    length.setUint32(0, block.length, true);
    yield new Uint8Array(length.buffer);
    yield block;
  }
}

/** Reads a snapshot of typed state. Rejects with `malformed` or `unsupported_version`. */
export async function readImage(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<Image> {
  const {
    saved: [known, state],
  } = await readSaved(chunks);
  return [known, state];
}

/**
 * Reads a snapshot of typed state as `readImage` does, and also returns its registry and its
 * format.
 */
export async function readSaved(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  formats: Formats = ownFormats,
): Promise<{ readonly saved: Saved; readonly format: TypedFormat }> {
  let format = firstFormat;
  let decoder = format.newDecoder();
  let part: "head" | "length" | "block" = "head";
  let lackCount = headBytes;
  let partialChunks: Uint8Array[] = [];
  for await (let chunk of chunks) {
    while (chunk.length >= lackCount) {
      const bytes = joinChunks([...partialChunks, chunk.subarray(0, lackCount)]);
      chunk = chunk.subarray(lackCount);
      partialChunks = [];
      if (part === "head") {
        format = formats.of("snapshot", bytes);
        decoder = format.newDecoder();
      } else if (part === "block") decoder.add(bytes);
      lackCount = part === "length" ? new DataView(bytes.buffer).getUint32(0, true) : lengthBytes;
      part = part === "length" ? "block" : "length";
    }
    partialChunks.push(new Uint8Array(chunk));
    lackCount -= chunk.length;
  }
  if (part !== "length" || lackCount < lengthBytes) {
    throw new RaftError("malformed", "the snapshot is cut short");
  }
  const [known, state, registry] = itemsOf(decoder.end());
  if (known instanceof Set && isObject(state) && kindOf(state) === "object") {
    return { saved: [known, state, registry], format };
  }
  throw new RaftError("malformed", "the snapshot has no state");
}
