import { expect, test } from "vitest";
import { encodingFor } from "./encoding.ts";

test.for([
  [undefined, "identity"],
  ["", "identity"],
  ["gzip, deflate, br, zstd", "br"],
  ["GZIP, deflate", "gzip"],
  ["br;q=0, gzip", "gzip"],
  ["br ; q=0.5, gzip;q=0.8", "gzip"],
  ["identity, gzip;q=0.1", "identity"],
  ["*", "br"],
  ["*, br;q=0", "gzip"],
  ["br;q=much, brotli", "identity"],
] as const)("encodingFor %j is %s", ([header, encoding]) => {
  expect(encodingFor(header)).toBe(encoding);
});
