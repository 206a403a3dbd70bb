/**
 * A certificate as Node.js describes it. A field that occurs several times in the subject is a
 * list.
 */
interface Described {
  readonly subject?: { readonly CN?: string | readonly string[] | undefined } | undefined;
}

/**
 * The common name of a certificate; undefined if it has none, or an empty one. Of several, the last one
 * counts, as in Go's `crypto/x509`, and so in etcd. Says nothing about whether the certificate is trusted.
 */
export function commonNameOf(certificate: Described | null): string | undefined {
  const names = certificate?.subject?.CN;
  const name = typeof names === "string" ? names : names?.at(-1);
  return name === "" ? undefined : name;
}
