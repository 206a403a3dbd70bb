import type { IncomingMessage } from "node:http";
import type { ApiError } from "@quorate/client";
import type { ReplicaStatus } from "@quorate/runtime";
import type { HttpAccess } from "./admission/access.ts";
import type { HttpConnections } from "./admission/connections.ts";
import type { AdmissionControl } from "./admission/control.ts";
import type { Exchange } from "./admission/exchange.ts";
import type { Answering } from "./answer.ts";

/** The parts of a server that need no replica. */
export interface ServiceDeps {
  readonly connections: HttpConnections;
  readonly access: HttpAccess;
  readonly admission: AdmissionControl;
  readonly status: () => ReplicaStatus;
  readonly isDraining: () => boolean;
}

/** What a server serves: a store, or only the operation of a replica. */
export interface HttpService {
  readonly replica: { status(): ReplicaStatus };
  /** How many requests in progress are streams, which have limits of their own. */
  readonly streamCount: number;
  /** The answer to a request. Fails with an `ApiError` if it is refused. */
  answer(exchange: Exchange): Answering;
  /** Returns `error`, or a better reason for which `request` has failed. */
  explain?(request: IncomingMessage, error: ApiError): ApiError;
  /** Ends the streams that may no longer be served. */
  review(): void;
  close?(): void;
}
