import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";

/** A request to a mounted page, whichever framework has received it. */
export interface Visit {
  /** As the framework has it, for the application's `access`. */
  readonly request: unknown;
  readonly method: string;
  /** The path and the query, with the path of the mount. */
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
  /** The connection; undefined if the framework hides it. */
  readonly socket: Socket | undefined;
  /** Aborts when the visitor is gone. */
  readonly signal: AbortSignal;
  /** Whether the application's server waits for its connections to end; undefined if that cannot be seen. */
  readonly isClosing: (() => boolean) | undefined;
  /** The body: what is still to be read, or what a parser of the application has made of it. */
  body(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

/** The answer to it. The caller must read or destroy a body that is a stream. */
export interface VisitAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | Readable;
}

/** Answers a visit. Never rejects. */
export type VisitHandler = (visit: Visit) => Promise<VisitAnswer>;
