// The numbers of HTTP/2, by RFC 9113.

/** What a client says first. */
export const preface: Buffer = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

/** Each frame begins with its length in three bytes, its type, its flags, and its stream in four bytes. */
export const headBytes = 9;
/** The most that a frame carries after that. Every peer takes this much. */
export const frameBytesMax = 16_384;
/** What may be sent before the peer has said otherwise. */
export const firstWindowBytes = 65_535;
/** The largest window, and the mask of a stream's id. */
export const int31Max = 0x7fff_ffff;

/** The types of frames. */
export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** The flags of frames. */
export const Flag = { ack: 1, endStream: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

/** The names of settings. */
export const Setting = {
  enablePush: 2,
  streamCountMax: 3,
  windowBytes: 4,
  frameBytesMax: 5,
  headerBytesMax: 6,
} as const;

/** Why a stream or a connection is ended. */
export const Reason = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  cancel: 8,
  compression: 9,
  calm: 11,
} as const;

/** Something after which a connection cannot go on. The client is told `reason` and the message. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly reason: number;

  constructor(reason: number, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Each of `values` in four bytes. */
export function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  values.forEach((value, at) => bytes.writeUInt32BE(value, 4 * at));
  return bytes;
}
