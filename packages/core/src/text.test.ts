import { expect, test } from "vitest";
import { decodeText } from "./text.ts";

test("decodeText reads what editors and shells save, with and without a byte order mark", () => {
  const text = "token # ü\r\n";
  const little = Buffer.from(text, "utf16le");
  const big = Buffer.from(little).swap16();
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\uFEFF${text}`),
    little,
    Buffer.concat([Buffer.of(0xff, 0xfe), little]),
    big,
    Buffer.concat([Buffer.of(0xfe, 0xff), big]),
  ]) {
    expect(decodeText(bytes)).toBe(text);
  }
  expect(decodeText(Buffer.of())).toBe("");
});
