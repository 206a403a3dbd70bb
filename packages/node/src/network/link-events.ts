import type net from "node:net";
import type { NodeId, RaftError } from "@quorate/core";
import type { Refusal, Welcome } from "@quorate/wire";
import type { Identity, RefusedConnection } from "./handshake.ts";
import type { PeerTls } from "../tls/peers.ts";
import type { TcpLimits } from "./options.ts";
import type { Pulse } from "./pulse.ts";

/** What all links of a node have in common. */
export interface LinkSettings {
  readonly identity: Identity;
  readonly limits: TcpLimits;
  /** How connections are secured; undefined if they are not. */
  readonly tls: PeerTls | undefined;
  /** Finds the addresses of names. */
  readonly lookup: net.LookupFunction;
  /** Beats every `confirmMs`. */
  readonly pulse: Pulse;
  /** See `AcceptorOptions.calmCount`. */
  readonly calmCount: number;
  /** Whether it may take longer to find out that the connection to `peer` is broken. */
  readonly isSpare: ((peer: NodeId) => boolean) | undefined;
}

/** Reports what happens to a link. */
export interface LinkEvents {
  /** The peer answered, and said this about itself. Returns why this node has nothing to say to it, if so. */
  onReached(answer: Welcome | Refusal): RaftError | undefined;
  /** `incarnation` is the log of the peer, if it has named one. */
  onConnected(incarnation: Uint8Array | undefined): void;
  onDisconnected(reason: string): void;
  /**
   * An attempt to connect failed; another follows. `isDeserted` says whether connections are refused where
   * the peer was last reached.
   */
  onConnectFailed(reason: string, isDeserted: boolean): void;
  onRefused(refusal: RefusedConnection): void;
  /** The link was retired, and has ended for good. */
  onOver(): void;
}
