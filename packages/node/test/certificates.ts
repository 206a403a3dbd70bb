import { generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";
import { peerName } from "../src/tls/peer-certificate.ts";

/** A certificate and its key, as PEM. */
export interface Certified {
  readonly cert: string;
  readonly key: string;
}

/** What a certificate says. */
interface Content {
  /** The URIs in it: none, or for a node what names it. */
  readonly uris?: readonly string[];
  readonly notBefore?: Date;
  readonly notAfter?: Date;
}

const dayMs = 86_400_000;

/** An authority of a test, and what it signs. */
export class Authority {
  /** What others trust. */
  readonly ca: string;
  readonly #name: Buffer;
  readonly #keys = newKeys();

  private constructor(name: string) {
    this.#name = nameOf([name]);
    this.ca = this.#certify(this.#name, this.#keys.publicKey, {}, [
      extension("basicConstraints", sequence(der("boolean", Buffer.of(0xff)))),
      // Only `keyCertSign`.
      extension("keyUsage", der("bits", Buffer.of(2, 0x04))),
    ]);
  }

  static async create(name = "authority"): Promise<Authority> {
    return new Authority(name);
  }

  /** A certificate for this machine, with one common name or several. */
  async issue(names: string | readonly string[], content: Content = {}): Promise<Certified> {
    const { publicKey, privateKey } = newKeys();
    const uris = (content.uris ?? []).map((uri) => der("uri", uri));
    const hosts = [der("dnsName", "localhost"), der("ipAddress", Buffer.of(127, 0, 0, 1))];
    const cert = this.#certify(nameOf([names].flat()), publicKey, content, [
      extension("basicConstraints", sequence()),
      extension("extKeyUsage", sequence(oid("serverAuth"), oid("clientAuth"))),
      extension("subjectAltName", sequence(...hosts, ...uris)),
    ]);
    return { cert, key: privateKey.export({ type: "pkcs8", format: "pem" }) };
  }

  /** A certificate that speaks for node `id` of cluster "test", but for what is said otherwise. */
  node(id: number, content: Content & { readonly clusterId?: string } = {}): Promise<Certified> {
    const { clusterId = "test", ...said } = content;
    return this.issue(`node ${id}`, { uris: [peerName(clusterId, id)], ...said });
  }

  /** A certificate as in RFC 5280, §4.1. A library takes longer to load than these tests take to run. */
  #certify(subject: Buffer, key: KeyObject, content: Content, extensions: Buffer[]): string {
    const { notBefore = new Date(Date.now() - 10 * dayMs) } = content;
    const { notAfter = new Date(notBefore.getTime() + 365 * dayMs) } = content;
    const algorithm = sequence(oid("ecdsaWithSha256"));
    const signed = sequence(
      der("version", der("integer", Buffer.of(2))),
      der("integer", Buffer.of(1), randomBytes(8)),
      algorithm,
      this.#name,
      sequence(timeOf(notBefore), timeOf(notAfter)),
      subject,
      key.export({ type: "spki", format: "der" }),
      der("extensions", sequence(...extensions)),
    );
    const signature = der("bits", Buffer.of(0), sign("sha256", signed, this.#keys.privateKey));
    const text = sequence(signed, algorithm, signature).toString("base64");
    const lines = text.replaceAll(/.{1,64}/g, "$&\n");
    return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----`;
  }
}

function newKeys(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync("ec", { namedCurve: "P-256" });
}

const tags = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  bytes: 0x04,
  oid: 0x06,
  text: 0x0c,
  time: 0x17,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  uri: 0x86,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
};

/** Object identifiers, encoded. */
const oids = {
  commonName: "550403",
  keyUsage: "551d0f",
  subjectAltName: "551d11",
  basicConstraints: "551d13",
  extKeyUsage: "551d25",
  serverAuth: "2b06010505070301",
  clientAuth: "2b06010505070302",
  ecdsaWithSha256: "2a8648ce3d040302",
};

/** One value in DER, of less than 64 KiB. */
function der(tag: keyof typeof tags, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = body;
  const digits = length < 256 ? [length] : [length >> 8, length & 0xff];
  const head = length < 128 ? digits : [0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.of(tags[tag], ...head), body]);
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der("sequence", ...parts);
}

function oid(name: keyof typeof oids): Buffer {
  return der("oid", Buffer.from(oids[name], "hex"));
}

function extension(name: keyof typeof oids, value: Buffer): Buffer {
  return sequence(oid(name), der("bytes", value));
}

function nameOf(commonNames: readonly string[]): Buffer {
  return sequence(
    ...commonNames.map((name) => der("set", sequence(oid("commonName"), der("text", name)))),
  );
}

/** As `YYMMDDhhmmssZ`. */
function timeOf(date: Date): Buffer {
  return der("time", `${date.toISOString().replaceAll(/\D/g, "").slice(2, 14)}Z`);
}
