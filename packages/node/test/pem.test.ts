import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { certificatesOf, privateKeyOf } from "../src/tls/pem.ts";
import { Authority } from "./certificates.ts";

const [{ ca: one }, { ca: two }] = [await Authority.create("one"), await Authority.create("two")];
const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const key = privateKey.export({ type: "sec1", format: "pem" });

/** `text` as people, editors and shells save it. */
function saved(text: string): Readonly<Record<string, string | Uint8Array>> {
  const wide = Buffer.from(`\uFEFF${text}`, "utf16le");
  return {
    "as it is": text,
    "as UTF-8 with a byte order mark": Buffer.from(`\uFEFF${text}`),
    "as UTF-16": wide,
    "as UTF-16, big endian": Buffer.from(wide).swap16(),
    "as UTF-16, read as UTF-8": wide.toString(),
    "as UTF-16, with UTF-8 appended": Buffer.concat([
      wide.subarray(0, 200),
      Buffer.from(text.slice(99)),
    ]),
    "with Windows line ends": text.replaceAll("\n", "\r\n"),
    "with line ends of old Macs": text.replaceAll("\n", "\r"),
    "with spaces around each line": text.replaceAll("\n", " \n  "),
    "without line breaks": text.replaceAll("\n", ""),
    "after a comment": `# -- ours\nsubject=CN=x\n${text}`,
  };
}

test.each(Object.entries(saved(one + two)))("certificates are found %s", (_, content) => {
  const found = certificatesOf({ name: "ca.pem", content });
  expect(found.map(({ subject }) => subject)).toEqual(["CN=one", "CN=two"]);
});

test.each(Object.entries(saved(one + key)))("a private key is found %s", (_, content) => {
  const found = createPrivateKey(privateKeyOf({ name: "node.key", content }));
  expect(found.equals(privateKey)).toBe(true);
});

const locked = { cipher: "aes-256-cbc", passphrase: "secret" };

test.each([
  ["", "f holds no private key in PEM"],
  [one, "f holds no private key in PEM, but CERTIFICATE"],
  [key.slice(0, 100), "f holds a key that cannot be read: its END line is missing"],
  [key.replace("MHc", "MH!"), "f holds a key that cannot be read: "],
  [privateKey.export({ type: "pkcs8", format: "pem", ...locked }), "f holds an encrypted key"],
  [privateKey.export({ type: "sec1", format: "pem", ...locked }), "f holds an encrypted key"],
])("the reason is named why there is no key in %#", (content, message) => {
  expect(() => privateKeyOf({ name: "f", content })).toThrow(message);
});

test("the reason is named why a certificate cannot be read", () => {
  const { raw } = new X509Certificate(one);
  for (const [content, message] of [
    [raw, "f holds no certificate in PEM, but seems to be DER"],
    [key, "f holds no certificate in PEM, but EC PRIVATE KEY"],
    [one + two.slice(0, 300), "cannot be read, 2 of 2: its END line is missing"],
  ] as const) {
    expect(() => certificatesOf({ name: "f", content })).toThrow(message);
  }
});
