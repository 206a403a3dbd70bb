import type { Replica } from "@quorate/runtime";
import type { Caller, GuardedStore, KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import type { ResponseHeader } from "../proto/rpc_pb.ts";
import type { CachedStatus } from "./cached-status.ts";
import type { Call } from "./call.ts";
import type { EtcdLimits } from "./limits.ts";

/** What services are made from. */
export interface EtcdNode {
  /**
   * The node's store. Its methods do not check the rules of access, so use `enter` for what a
   * client asks.
   */
  readonly store: StoreMember;
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly cachedStatus: CachedStatus;
  readonly limits: EtcdLimits;
  /** The header of an answer. By default, it has the revision that is applied here. */
  header(revision?: number): ResponseHeader;
  /** Who makes the call. Fails for a token that is not valid. */
  callerOf(call: Call): Caller | Promise<Caller>;
  /** The store, as that caller may use it. */
  enter(call: Call): GuardedStore | Promise<GuardedStore>;
  /** The options for calls to the store. */
  options(call: Call): { readonly timeoutMs: number };
  /** Fails if the quota does not allow `bytes` more. Comes before all that puts keys or grants leases. */
  admit(bytes: number): void | Promise<void>;
}
