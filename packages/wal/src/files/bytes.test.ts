import { expect, test } from "vitest";
import { repeats } from "./bytes.ts";

test("repeats notices every byte that differs from the pattern, at any length", () => {
  const pattern = Uint8Array.from({ length: 16 }, (_, place) => 255 - 13 * place);
  for (let length = 0; length <= 50; length++) {
    // A part of a larger buffer, at an odd address.
    const bytes = new Uint8Array(length + 2).subarray(1, -1);
    for (let place = 0; place < length; place++) bytes[place] = pattern[place % 16] ?? 0;
    expect(repeats(bytes, pattern)).toBe(true);
    for (let place = 0; place < length; place++) {
      expect(repeats(bytes.with(place, 0), pattern)).toBe(false);
    }
  }
});
