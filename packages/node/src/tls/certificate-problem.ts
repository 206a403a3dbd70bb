// Why a certificate is not trusted, in words that name the cause and the remedy.

/** A certificate that has failed its check. */
export interface Distrusted {
  /** What the sentence calls it, such as "the caller's certificate". */
  readonly name: string;
  /** What to say of an authority that is not trusted, to follow the name. */
  readonly ofOtherAuthority: string;
}

/** The codes of Node.js for a chain that leads to no trusted authority. */
const authorityCodes: ReadonlySet<string> = new Set([
  "CERT_SIGNATURE_FAILURE",
  "CERT_UNTRUSTED",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
]);

const chainTooLong = "has a longer chain than its authorities allow: issue it from a higher one";

/**
 * What is wrong, for each code of Node.js that is not in `authorityCodes`. A code may be about the
 * certificate itself, or about an authority above it.
 */
const problems: ReadonlyMap<string, string> = new Map([
  ["CERT_HAS_EXPIRED", "has expired, or its authority has: renew it, or correct the clocks"],
  ["CERT_NOT_YET_VALID", "is not valid yet, or its authority is not: correct the clocks, or wait"],
  ["CERT_REVOKED", "has been revoked: replace it"],
  ["CERT_REJECTED", "is from an authority that is marked as rejected: replace it"],
  ["INVALID_CA", "is signed by a certificate that is no authority: replace it"],
  ["INVALID_PURPOSE", "is not meant for this use: issue it for both serverAuth and clientAuth"],
  ["CERT_CHAIN_TOO_LONG", chainTooLong],
  ["PATH_LENGTH_EXCEEDED", chainTooLong],
]);

/** What the error `code` of Node.js means for a certificate; undefined if it is not about one. */
export function certificateProblem(
  code: string,
  { name, ofOtherAuthority }: Distrusted,
): string | undefined {
  const problem = authorityCodes.has(code) ? ofOtherAuthority : problems.get(code);
  return problem === undefined ? undefined : `${name} ${problem}`;
}

/** Whether `error` says that the other side has answered a TLS handshake with something else. */
export function lacksTls(error: Error & { readonly code?: string }): boolean {
  return /wrong.version.number|packet.length.too.long/i.test(
    `${error.code ?? ""} ${error.message}`,
  );
}
