import { RaftError } from "@quorate/core";
import {
  decodeJson,
  decodeUtf8,
  encodeUtf8,
  integerFrom,
  listOf,
  objectOf,
  text,
} from "@quorate/wire";

/** What a version of the program can apply. */
export interface Abilities {
  /** The names of the commands that this version can apply. */
  readonly names: ReadonlySet<string>;
  /** The newest format that it agrees to. */
  readonly formatMax: number;
  /** The newest format that it can read. */
  readonly formatNewest: number;
}

/** The answer to the call `listCommands`: a JSON object in UTF-8, to which later versions may add fields. */
export function encodeAbilities({ names, formatMax, formatNewest }: Abilities): Uint8Array {
  const json = JSON.stringify({ names: [...names], formatMax, formatNewest });
  return encodeUtf8(json, Number.POSITIVE_INFINITY);
}

const abilities = objectOf<Abilities>({
  names: (value, name) => new Set(listOf(text)(value, name)),
  formatMax: integerFrom(1),
  formatNewest: integerFrom(1),
});

/** Decodes the answer to the call `listCommands`. Throws `malformed`. */
export function decodeAbilities(bytes: Uint8Array): Abilities {
  return decodeJson(decodeUtf8(bytes), "the answer", abilities, () => {
    throw new RaftError("malformed", "a member must name its commands and its formats, in JSON");
  });
}
