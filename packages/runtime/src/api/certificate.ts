/** A certificate that a node uses: one that it presents, or one that it trusts. */
export interface UsedCertificate {
  /** Which connections need the certificate: those between nodes, or those of clients. */
  readonly use: "peers" | "clients";
  /**
   * The certificate's place in its chain: the node's own certificate, an intermediate one, or a
   * trusted authority.
   */
  readonly part: "own" | "intermediate" | "authority";
  /** The subject of the certificate, on one line. */
  readonly subject: string;
  /**
   * The serial number, in hexadecimal. It tells an old certificate from a new one, which often has
   * the same subject.
   */
  readonly serial: string;
  /** The last moment at which the certificate is valid, in ISO 8601 (UTC). */
  readonly validTo: string;
  /** How much longer the certificate is valid, in milliseconds. Negative if it has expired. */
  readonly leftMs: number;
  /** The whole period of validity of the certificate, in milliseconds. */
  readonly lifeMs: number;
}
