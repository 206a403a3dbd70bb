import { encodeData } from "@quorate/typed";
import { crc32c } from "@quorate/wire";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { WriteChecksum } from "./write-checksum.ts";

test("the checksum is that of the whole list, also with arrays that are bound again, or change", async () => {
  const value = fc.oneof(
    fc.constant(null),
    fc.bigInt(),
    fc.double({ noNaN: true }),
    fc.string({ unit: "grapheme" }),
    fc.uint8Array(),
  );
  const write = fc.record({
    changes: fc.nat(),
    values: fc.array(value),
    fill: fc.nat(255),
    isShared: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 40, size: "max" }), fc.nat(), (writes, seed) => {
      const [checksum, shared] = [new WriteChecksum(), new Uint8Array(9)];
      const list: unknown[] = [];
      for (const { changes, values, fill, isShared } of writes) {
        const all = isShared ? [shared, ...values] : values;
        checksum.add(changes, all);
        list.push(changes, ...all);
        shared.fill(fill);
      }
      expect(checksum.end(seed)).toBe(crc32c(encodeData(list), seed));
    }),
  );
});

test("an array that is used throughout counts with its last bytes, among more arrays than are kept", () => {
  const [checksum, shared] = [new WriteChecksum(), new Uint8Array(9)];
  const list: unknown[] = [];
  for (let count = 0; count < 6; count++) {
    const values = [new Uint8Array(6e6).fill(count), shared.fill(count)];
    checksum.add(1, values);
    list.push(1, ...values);
  }
  shared.fill(0xff);
  expect(checksum.end(7)).toBe(crc32c(encodeData(list), 7));
});
