import { expect, test } from "vitest";
import { byteStringOf } from "../model/bytes.ts";
import { Hash } from "./hash.ts";

function halvesOf({ firstHash, secondHash }: Hash): number[] {
  return [firstHash, secondHash];
}

test.each([0, 3, 4, 211, 8191, 8192, 8193, 8196, 16_384, 20_001])(
  "an array of %i bytes has the hash of the same bytes as a string",
  (length) => {
    const bytes = Uint8Array.from({ length: length + 1 }, (_, at) => (at * at) % 251).subarray(1);
    expect(halvesOf(new Hash().bytes(bytes))).toEqual(
      halvesOf(new Hash().bytes(byteStringOf(bytes))),
    );
  },
);

test.each([0, 1, 2 ** 31, 2 ** 32 + 5, Number.MAX_SAFE_INTEGER])(
  "the number %i is hashed as its low word and then its high word",
  (number) => {
    const words = new Hash().word((number % 2 ** 32) | 0).word(Math.floor(number / 2 ** 32));
    expect(halvesOf(new Hash().number(number))).toEqual(halvesOf(words));
  },
);
