import { RaftError } from "@quorate/core";
import { type Glance, glanceAt } from "@quorate/store";
import type { Call } from "./call.ts";
import type { EtcdNode } from "./node.ts";

/**
 * The state of this member, once it has one: a new member gets it from its first leader. Until then etcd
 * leaves its clients waiting, and so does a call that may last, for as long as its client likes. Rejects when
 * the call is over, or if waiting cannot help.
 */
export async function untilState({ store, limits }: EtcdNode, { signal }: Call): Promise<Glance> {
  for (;;) {
    try {
      return await glanceAt(store, {
        consistency: "local",
        timeoutMs: limits.callTimeoutMs,
        signal,
      });
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "unavailable") throw error;
    }
  }
}
