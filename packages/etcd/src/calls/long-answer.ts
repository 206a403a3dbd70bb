import type { DescField, DescMessage } from "@bufbuild/protobuf";
import { Parts } from "../api/parts.ts";
import type { Answer } from "./methods.ts";

/** Bytes that follow one another. */
export type Chunks = readonly Buffer[];

/** How answers are written, so that one can be put together from chunks. */
export interface Notation {
  /** A message, without its `parts`. */
  message(schema: DescMessage, answer: Answer): Buffer;
  /** Consecutive items of a list; at least one. */
  items(field: DescField, items: readonly Answer[]): Buffer;
  /** A message that is encoded, as one item of a list, or as the value of a field. */
  item(field: DescField, message: Chunks): Chunks;
  /** `message` with one more field, which has these items; at least one. */
  extended(message: Buffer, field: DescField, items: readonly Chunks[]): Chunks;
}

/** The only answer of a call, encoded. */
export class EncodedAnswer {
  readonly chunks: Chunks;

  constructor(chunks: Chunks) {
    this.chunks = chunks;
  }
}

/** Encodes an answer with its `parts`, at any depth, and yields after each. */
export function* encodeInParts(
  notation: Notation,
  schema: DescMessage,
  answer: Answer,
): Generator<undefined, Chunks> {
  const message = notation.message(schema, answer);
  const parts = answer["parts"];
  if (!(parts instanceof Parts)) return [message];
  const field = schema.field[parts.field];
  if (field?.message === undefined) throw new Error(`${schema.name} has no ${parts.field}`);
  const items: Chunks[] = [];
  for (const part of parts.each) {
    const [first] = part;
    if (first?.["parts"] instanceof Parts) {
      items.push(notation.item(field, yield* encodeInParts(notation, field.message, first)));
    } else {
      items.push([notation.items(field, part)]);
      yield;
    }
  }
  return items.length === 0 ? [message] : notation.extended(message, field, items);
}
