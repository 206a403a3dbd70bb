/**
 * Lets a replica free the buffers of its commands. Only code that has created both the disk and the network
 * may offer this. It vouches that the disk keeps no bytes once a write has ended, and that the network keeps
 * none but those that are `unsent`.
 */
export interface BufferPort {
  /** Shorter buffers are not worth freeing, and neither are those whose commands are shorter on average. */
  readonly bufferBytesMin: number;
  readonly commandBytesMin: number;
  /** Whether a received payload lies in a buffer that Quorate has allocated for its frame alone. */
  isAlone(payload: Uint8Array): boolean;
  /** The buffers of the frames that the network has accepted, and may still read. */
  unsent(): ReadonlySet<ArrayBufferLike>;
  /** Takes back a buffer, whose views are worthless from now on. */
  free(buffer: ArrayBufferLike): void;
}
