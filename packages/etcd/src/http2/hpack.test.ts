import { expect, test } from "vitest";
import { encodeHeaders, HeaderDecoder } from "./hpack.ts";

function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(" ", ""), "hex");
}

test("HeaderDecoder follows the requests of RFC 7541, appendix C.4", () => {
  const decoder = new HeaderDecoder();
  const first = {
    ":method": "GET",
    ":scheme": "http",
    ":path": "/",
    ":authority": "www.example.com",
  };
  expect(decoder.decode(hex("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff"))).toEqual(first);
  expect(decoder.decode(hex("8286 84be 5886 a8eb 1064 9cbf"))).toEqual({
    ...first,
    "cache-control": "no-cache",
  });
  expect(
    decoder.decode(hex("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf")),
  ).toEqual({
    ...first,
    ":scheme": "https",
    ":path": "/index.html",
    "custom-key": "custom-value",
  });
});

test("HeaderDecoder forgets the oldest fields when its table is full", () => {
  const decoder = new HeaderDecoder();
  // A table of 68 bytes holds two fields of 34.
  decoder.decode(hex("3f25 4001 6101 31 4001 6201 32 4001 6301 33"));
  expect(decoder.decode(hex("be bf"))).toEqual({ c: "3", b: "2" });
  expect(() => decoder.decode(hex("c0"))).toThrow("no header 64");
});

test.for([
  ["the index 0", "80"],
  ["a text that is cut short", "0001 6105 31"],
  ["an endless number", "ffff ffff ffff 01"],
  ["a table beyond the limit", "3fe2 1f"],
  ["a late change of the table", "82 20"],
  ["padding of zeros", "0001 6181 00"],
  ["padding of a whole byte", "0001 6182 1fff"],
  ["the symbol of the end", "0001 6184 ffff ffff"],
  ["few bytes that stand for very many", `4001 617f 9a1e ${"31".repeat(3993)} ${"be".repeat(20)}`],
] as const)("HeaderDecoder throws at %s", ([, block]) => {
  expect(() => new HeaderDecoder().decode(hex(block))).toThrow(
    expect.objectContaining({ name: "ConnectionError" }),
  );
});

test.for([
  { Upper: "1" },
  { a: "1\r\nb: 2" },
  { a: "1", ":path": "/" },
  { ":status": "200" },
  { upgrade: "x" },
])("no request has %j", (headers) => {
  expect(
    new HeaderDecoder().decode(encodeHeaders(headers as Record<string, string>)),
  ).toBeUndefined();
});

test("encodeHeaders gives texts of any length their count", () => {
  for (const length of [0, 126, 127, 128, 254, 255, 3072, 16_511]) {
    const headers = { ":method": "POST", a: "x".repeat(length) };
    expect(new HeaderDecoder().decode(encodeHeaders(headers))).toEqual(headers);
  }
});
