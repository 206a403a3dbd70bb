import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from "node:crypto";

/** A certificate and its key, as PEM. */
export interface SelfSigned {
  readonly cert: string;
  readonly key: string;
}

/** For `--auto-tls`: a new certificate that no authority vouches for. */
export function newSelfSigned(): SelfSigned {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return selfSigned(privateKey, "sha256", ecdsaWithSha256);
}

/**
 * For `--peer-auto-tls`, with which any peer is believed: one certificate that all members present and trust,
 * and whose key is no secret. Each connection agrees on keys of its own, so it is safe from those who only
 * listen. That is all that the flag promises.
 */
export function everybodysCertificate(): SelfSigned {
  const key = der(0x30, hex("020100"), der(0x30, ed25519), der(0x04, der(0x04, Buffer.alloc(32))));
  return selfSigned(createPrivateKey({ key, format: "der", type: "pkcs8" }), undefined, ed25519);
}

const ecdsaWithSha256 = hex("06082a8648ce3d040302");
const ed25519 = hex("06032b6570");
const commonName = hex("0603550403");

/** A certificate without extensions or an end, as in RFC 5280, 4.1. Node.js cannot make one. */
function selfSigned(key: KeyObject, digest: string | undefined, algorithmId: Buffer): SelfSigned {
  const algorithm = der(0x30, algorithmId);
  const name = der(0x30, der(0x31, der(0x30, commonName, der(0x0c, Buffer.from("quorate")))));
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const serial = der(0x02, hex("01"), publicKey.subarray(-8));
  const [from, to] = [Buffer.from("200101000000Z"), Buffer.from("99991231235959Z")];
  const validity = der(0x30, der(0x17, from), der(0x18, to));
  const content = der(0x30, serial, algorithm, name, validity, name, publicKey);
  const signature = der(0x03, hex("00"), sign(digest, content, key));
  return {
    cert: new X509Certificate(der(0x30, content, algorithm, signature)).toString(),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

/** A value of up to 65,535 bytes, with its tag and its length. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...(length < 128 ? [length] : long)), body]);
}

function hex(digits: string): Buffer {
  return Buffer.from(digits, "hex");
}
