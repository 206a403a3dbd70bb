import { createPrivateKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { der, newCertificate } from "@quorate/node";

/** A certificate and its key, as PEM. */
export interface SelfSigned {
  readonly cert: string;
  readonly key: string;
}

/** For `--auto-tls`: a new certificate that no authority vouches for. */
export function newSelfSigned(): SelfSigned {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return selfSigned(privateKey);
}

/**
 * For `--peer-auto-tls`, with which any peer is believed: one certificate that all members present and trust,
 * and whose key is no secret. Each connection agrees on keys of its own, so it is safe from those who only
 * listen. That is all that the flag promises.
 */
export function everybodysCertificate(): SelfSigned {
  // Version 0 of PKCS #8, and the algorithm Ed25519.
  const key = der(
    0x30,
    Buffer.from("020100300506032b6570", "hex"),
    der(0x04, der(0x04, Buffer.alloc(32))),
  );
  return selfSigned(createPrivateKey({ key, format: "der", type: "pkcs8" }));
}

function selfSigned(key: KeyObject): SelfSigned {
  const party = { name: "quorate", key };
  return {
    cert: newCertificate(party, party, "plain"),
    key: key.export({ type: "pkcs8", format: "pem" }),
  };
}
