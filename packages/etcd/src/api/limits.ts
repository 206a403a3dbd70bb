/** The limits and times of a server. */
export interface EtcdLimits {
  /** The largest request that writes, in bytes. @default 1.5 MiB */
  readonly requestBytesMax: number;
  /** The most operations in a branch of a transaction, up to 128. @default 128 */
  readonly operationCountMax: number;
  /** Shorter leases are made this long. @default one and a half times `electionMs`, rounded up */
  readonly leaseTtlSecondsMin: number;
  /** How often an idle watch is told the revision, if it asks for that. @default 10 minutes */
  readonly progressMs: number;
  /** The election timeout of the group. @default 1000 */
  readonly electionMs: number;
  /** How long a call waits for the group. @default 5 seconds and twice `electionMs` */
  readonly callTimeoutMs: number;
}
