/** The limits and times of a server of etcd's API. */
export interface EtcdLimits {
  /** The largest request that writes, in bytes. @default 1.5 MiB */
  readonly requestBytesMax: number;
  /** The most operations in a branch of a transaction, up to 128. @default 128 */
  readonly operationCountMax: number;
  /**
   * The minimum time to live of a lease, in seconds. A shorter lease is extended to this time.
   *
   * @default one and a half times `electionMs`, rounded up
   */
  readonly leaseTtlSecondsMin: number;
  /**
   * How often an idle watch that asks for progress is told the revision, in milliseconds.
   *
   * @default 10 minutes
   */
  readonly progressMs: number;
  /** The election timeout of the group, in milliseconds. @default 1000 */
  readonly electionMs: number;
  /**
   * How long a call waits for the group, in milliseconds.
   *
   * @default 5 seconds plus twice `electionMs`
   */
  readonly callTimeoutMs: number;
}
