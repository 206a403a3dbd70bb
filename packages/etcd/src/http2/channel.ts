/** Is told what becomes of a request. */
export interface ChannelListener {
  /** Over HTTP/2, `onData` gets no more than this at a time. For a body in which few bytes are much work. */
  readonly sliceBytes?: number | undefined;
  /** The next part of its body. */
  onData(chunk: Buffer): void;
  /** Called when the body of the request is complete. */
  onEnd(): void;
  /** `write` has returned false, and the stream can take more again. */
  onDrain(): void;
  /** The answer is sent, or the client is gone. */
  onClose(): void;
}

/** A request and its answer, in either version of HTTP. Once it is closed, nothing more is sent. */
export interface Channel {
  /** Unless it is set as soon as the request is there, its body is dropped. */
  listener: ChannelListener | undefined;
  respond(status: number, headers: Readonly<Record<string, string>>): void;
  /** Queues a part of the answer's body. False if more should wait for `onDrain`. */
  write(bytes: Buffer): boolean;
  /** Ends the answer, after all that is queued. */
  end(): void;
  /** Makes the client stop sending, soon, or lets it carry on. */
  hold(isHeld: boolean): void;
  /** While it is busy, a request counts towards the limit of its connection, even after it is closed. */
  setBusy(isBusy: boolean): void;
}

/** Counts the bytes of answers that wait for their client. */
export interface Meter {
  add(bytes: number): void;
}
