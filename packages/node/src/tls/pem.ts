import { createPrivateKey, X509Certificate } from "node:crypto";
import { isError, RaftError } from "@quorate/core";

/** The content of a PEM file, and what to call it in messages. */
export interface Pem {
  readonly name: string;
  readonly content: string | Uint8Array;
}

/** One block of a PEM file, with line breaks as OpenSSL needs them. */
interface Block {
  /** What it says that it is, such as `CERTIFICATE`. */
  readonly label: string;
  /** Undefined if its end is missing. */
  readonly text: string | undefined;
  readonly isEncrypted: boolean;
}

/**
 * Parses the certificates in `pem`, of which there must be at least one. They are found however the
 * file was saved: as UTF-8 or UTF-16, with any line endings, and even with no line ending between
 * two certificates, where OpenSSL would skip one. Throws `invalid_options` with a message that
 * names the file.
 */
export function certificatesOf(pem: Pem): readonly X509Certificate[] {
  const { name } = pem;
  const blocks = blocksOf(pem);
  const found = blocks.filter(({ label }) => /^(X509 |TRUSTED )?CERTIFICATE$/.test(label));
  if (found.length === 0) throw missing(pem, "certificate", blocks);
  return found.map(({ text }, at) => {
    try {
      if (text === undefined) throw new Error("its END line is missing");
      return new X509Certificate(text);
    } catch (error) {
      const which = `${at + 1} of ${found.length}`;
      throw problem(`${name} holds a certificate that cannot be read, ${which}`, error);
    }
  });
}

/**
 * Returns the private key in `pem`, in a form that OpenSSL reads. Throws `invalid_options` with a
 * message that names the file.
 */
export function privateKeyOf(pem: Pem): string {
  const { name } = pem;
  const blocks = blocksOf(pem);
  const found = blocks.find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (found === undefined) throw missing(pem, "private key", blocks);
  const { text, isEncrypted } = found;
  if (isEncrypted) {
    const remedy = "openssl pkey -in ENCRYPTED -out KEY, and let only the node read the result";
    throw problem(`${name} holds an encrypted key. Decrypt it first: ${remedy}`);
  }
  try {
    if (text === undefined) throw new Error("its END line is missing");
    createPrivateKey(text);
    return text;
  } catch (error) {
    throw problem(`${name} holds a key that cannot be read`, error);
  }
}

/** `content` as OpenSSL reads it, however it was saved, if it is PEM that is whole and not encrypted. */
export function usablePem(content: Buffer): Buffer | string {
  const blocks = blocksOf({ name: "", content });
  const isUsable = blocks.every(({ text, isEncrypted }) => text !== undefined && !isEncrypted);
  return isUsable && blocks.length > 0 ? blocks.map(({ text }) => text).join("") : content;
}

function blocksOf({ content }: Pem): readonly Block[] {
  const text = typeof content === "string" ? content : Buffer.from(content).toString("latin1");
  // What matters is ASCII, which UTF-16 pads with zeros. A decoder would lose blocks of a file that joins two encodings.
  const parts = text.replaceAll("\0", "").split("-----BEGIN ").slice(1);
  return parts.map((part) => {
    const label = part.slice(0, Math.max(0, part.indexOf("-----")));
    const end = part.indexOf(`-----END ${label}-----`);
    const body = part.slice(label.length + 5, end);
    const isEncrypted = label.startsWith("ENCRYPTED") || body.includes("ENCRYPTED");
    const lines = body.replaceAll(/\s/g, "").replaceAll(/.{64}(?=.)/g, "$&\n");
    const whole = `-----BEGIN ${label}-----\n${lines}\n-----END ${label}-----\n`;
    return { label, text: end < 0 ? undefined : whole, isEncrypted };
  });
}

function missing({ name, content }: Pem, wanted: string, found: readonly Block[]): RaftError {
  const message = `${name} holds no ${wanted} in PEM`;
  const labels = new Set(found.map(({ label }) => label));
  if (labels.size > 0) return problem(`${message}, but ${[...labels].join(", ")}`);
  // What DER begins with.
  const isBinary = typeof content !== "string" && content[0] === 0x30 && (content[1] ?? 0) >= 0x80;
  return problem(isBinary ? `${message}, but seems to be DER: convert it with openssl` : message);
}

function problem(message: string, cause?: unknown): RaftError {
  const reason = isError(cause) ? `: ${cause.message}` : "";
  return new RaftError("invalid_options", message + reason, { cause });
}
