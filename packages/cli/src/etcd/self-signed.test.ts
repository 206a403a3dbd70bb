import { createPrivateKey, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { everybodysCertificate, newSelfSigned } from "./self-signed.ts";

test.each([newSelfSigned, everybodysCertificate])(
  "%o is signed by its own key, and valid",
  (make) => {
    const { cert, key } = make();
    const certificate = new X509Certificate(cert);
    expect(certificate.verify(certificate.publicKey)).toBe(true);
    expect(certificate.checkPrivateKey(createPrivateKey(key))).toBe(true);
    expect([certificate.validFrom, certificate.validTo].join()).toMatch(/2020 GMT,.*9999 GMT/);
  },
);

test("peers all have the same certificate, and listeners for clients never", () => {
  expect(everybodysCertificate()).toEqual(everybodysCertificate());
  expect(newSelfSigned().key).not.toBe(newSelfSigned().key);
});
