import { expect, test } from "vitest";
import { noticesOf, withNotices } from "./notices.ts";

const library = { name: "pad", version: "1.0.0", license: "MIT", licenseText: "Keep this.\n" };

test("noticesOf passes on the whole licence of a library", () => {
  expect(noticesOf([library])).toContain("## pad 1.0.0 (MIT)\n\nKeep this.\n");
});

test("noticesOf refuses a licence that asks for more than a notice, or that is missing", () => {
  expect(() => noticesOf([{ ...library, license: "GPL-3.0" }])).toThrow('its licence is "GPL-3.0"');
  expect(() => noticesOf([{ ...library, license: "(MIT AND GPL-3.0)" }])).toThrow("its licence is");
  expect(() => noticesOf([{ ...library, licenseText: "" }])).toThrow("no licence file");
});

test("noticesOf gives the very same text only once", () => {
  expect(noticesOf([library, { ...library, name: "trim" }])).toContain(
    "## trim 1.0.0 (MIT)\n\nThe same text as for pad, above.\n",
  );
});

test("withNotices finds the notices of a library that has them only in its source", () => {
  const { licenseText } = withNotices({ ...library, name: "@bufbuild/protobuf", licenseText: "" });
  expect(licenseText).toMatch(/^Copyright .* Buf Technologies[^]*^Copyright 2008 Google/m);
});
