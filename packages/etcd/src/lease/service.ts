import { noLease } from "@quorate/store";
import { leaseFromWire, leaseToWire, toWire } from "../api/bytes.ts";
import type { Handlers } from "../api/call.ts";
import { etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import { untilState } from "../api/until-state.ts";
import { beyond } from "../kv/bounds.ts";
import type { Lease } from "../proto/rpc_pb.ts";
import { grant } from "./grant.ts";
import { admitWithoutLease, keepAlive, secondsOf } from "./keep-alive.ts";

/** The service Lease. */
export function leaseService(node: EtcdNode): Handlers<typeof Lease> {
  return {
    leaseGrant: (request, call) => grant(node, call, request),

    async leaseKeepAlive(requests, call, sink) {
      await untilState(node, call);
      return keepAlive(node, requests, call, sink);
    },

    async leaseRevoke({ ID }, call) {
      const store = await node.enter(call);
      const id = leaseFromWire(ID);
      if (id === noLease) {
        await admitWithoutLease(store, node.options(call));
        throw etcdError("leaseNotFound");
      }
      const { revision } = await store.revoke(id, node.options(call));
      return { header: node.header(revision) };
    },

    async leaseTimeToLive({ ID, keys }, call) {
      const store = await node.enter(call);
      const id = leaseFromWire(ID);
      const options = { ...node.options(call), keys };
      if (id === noLease) await admitWithoutLease(store, options);
      const lease = id === noLease ? undefined : await store.lease(id, options);
      if (lease === undefined) return { header: node.header(), ID, TTL: -1n };
      return {
        header: node.header(),
        ID,
        // The second that has begun does not count.
        TTL: BigInt(Math.max(0, Math.ceil(lease.leftMs / 1000) - 1)),
        grantedTTL: secondsOf(lease.ttlMs),
        keys: lease.keys.map(toWire),
      };
    },

    // etcd lists them locally, by expiry. Each member has its own times, so this is linearizable, and by id.
    async leaseLeases(_request, call) {
      const store = await node.enter(call);
      const ids = await store.leases(noLease, beyond, node.options(call));
      return { header: node.header(), leases: ids.map((id) => ({ ID: leaseToWire(id) })) };
    },
  };
}
