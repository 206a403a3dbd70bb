import { createPublicKey, type KeyObject, sign, X509Certificate } from "node:crypto";

/** Who has a certificate, or signs it. */
export interface Party {
  readonly name: string;
  /** A private key, of P-256 or Ed25519. */
  readonly key: KeyObject;
}

/** What a certificate is for: it has no extensions, signs others, or serves both ends of connections. */
export type CertificateUse = "plain" | "authority" | "peer";

const ecdsaWithSha256 = hex("06082a8648ce3d040302");
const ed25519 = hex("06032b6570");
const commonName = hex("0603550403");
const basicConstraints = "0603551d13";
const keyUsage = "0603551d0f";
const subjectAltName = "0603551d11";
const critical = hex("0101ff");

/** A certificate without an end, as in RFC 5280, 4.1, in PEM. Node.js cannot make one. */
export function newCertificate(subject: Party, issuer: Party, use: CertificateUse): string {
  const isEdwards = issuer.key.asymmetricKeyType === "ed25519";
  const algorithm = der(0x30, isEdwards ? ed25519 : ecdsaWithSha256);
  const publicKey = createPublicKey(subject.key).export({ type: "spki", format: "der" });
  const serial = der(0x02, hex("01"), publicKey.subarray(-8));
  const [from, to] = [Buffer.from("200101000000Z"), Buffer.from("99991231235959Z")];
  const validity = der(0x30, der(0x17, from), der(0x18, to));
  const fields = [serial, algorithm, nameOf(issuer), validity, nameOf(subject), publicKey];
  const content =
    use === "plain"
      ? der(0x30, ...fields)
      : der(
          0x30,
          hex("a003020102"),
          ...fields,
          der(0xa3, der(0x30, ...extensionsOf(subject, use))),
        );
  const signature = der(
    0x03,
    hex("00"),
    sign(isEdwards ? undefined : "sha256", content, issuer.key),
  );
  return new X509Certificate(der(0x30, content, algorithm, signature)).toString();
}

/** A value of up to 65,535 bytes in DER, with its tag and its length. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...(length < 128 ? [length] : long)), body]);
}

function extensionsOf({ name }: Party, use: CertificateUse): Buffer[] {
  if (use === "authority") {
    return [
      der(0x30, hex(basicConstraints), critical, der(0x04, der(0x30, critical))),
      der(0x30, hex(keyUsage), critical, der(0x04, hex("03020204"))),
    ];
  }
  return [der(0x30, hex(subjectAltName), der(0x04, der(0x30, der(0x82, Buffer.from(name)))))];
}

function nameOf({ name }: Party): Buffer {
  return der(0x30, der(0x31, der(0x30, commonName, der(0x0c, Buffer.from(name)))));
}

function hex(digits: string): Buffer {
  return Buffer.from(digits, "hex");
}
