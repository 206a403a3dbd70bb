// A secret in place of certificates: HKDF turns it into the key of a certificate authority, with which each
// member signs a key of its own. The rest is TLS 1.3 with certificates on both sides, as for any peers.
import {
  createECDH,
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
} from "node:crypto";
import { newCertificate, type Party } from "./new-certificate.ts";
import type { PeerTlsOptions } from "./peers.ts";
import { secretsIn, type SecretSource } from "./secret-text.ts";

/** The order of P-256. */
const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** A new secret: 256 random bits, as text. */
export function newSecret(): string {
  return randomBytes(32).toString("hex");
}

/**
 * The credentials of a member that signs with the first secret, and trusts both if there are two. Throws
 * `invalid_options`.
 */
export function tlsOfSecrets(source: SecretSource): PeerTlsOptions {
  const [first, ...others] = secretsIn(source);
  const signer = authorityOf(first);
  const authorities = [signer, ...others.filter((other) => other !== first).map(authorityOf)];
  const { privateKey: key } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return {
    ca: authorities.map((authority) => newCertificate(authority, authority, "authority")).join(""),
    cert: newCertificate({ name: "instance.quorate.invalid", key }, signer, "peer"),
    key: key.export({ type: "pkcs8", format: "pem" }),
    verifyNode: false,
    isOfSecret: true,
  };
}

function authorityOf(secret: string): Party {
  // 128 bits more than the order has, so that the remainder is uniform (FIPS 186-5, A.2.1).
  const seed = Buffer.from(hkdfSync("sha256", secret, "quorate", "authority P-256", 48));
  const scalar = (BigInt(`0x${seed.toString("hex")}`) % (order - 1n)) + 1n;
  const d = Buffer.from(scalar.toString(16).padStart(64, "0"), "hex");
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(d);
  const point = curve.getPublicKey();
  const jwk = {
    kty: "EC",
    crv: "P-256",
    d: d.toString("base64url"),
    x: point.toString("base64url", 1, 33),
    y: point.toString("base64url", 33, 65),
  };
  const name = `quorate ${createHash("sha256").update(point).digest("hex").slice(0, 16)}`;
  return { name, key: createPrivateKey({ key: jwk, format: "jwk" }) };
}
