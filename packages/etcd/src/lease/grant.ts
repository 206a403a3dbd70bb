import { randomBytes } from "node:crypto";
import { checkCaller } from "@quorate/store";
import { leaseFromWire } from "../api/bytes.ts";
import type { Call } from "../api/call.ts";
import { type EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import type { LeaseGrantRequest, LeaseGrantResponse } from "../proto/rpc_pb.ts";

const ttlSecondsMax = 9_000_000_000n;
/** What a lease counts towards the quota. */
const leaseBytes = 64;

/** Grants a lease. For the id 0, it draws a positive one. */
export async function grant(
  node: EtcdNode,
  call: Call,
  request: Pick<LeaseGrantRequest, "ID" | "TTL">,
): Promise<Pick<LeaseGrantResponse, "header" | "ID" | "TTL">> {
  const store = await node.enter(call);
  if (request.TTL > ttlSecondsMax) throw await refusalOfTtl(node, call);
  await node.admit(leaseBytes);
  const seconds = Math.max(Number(request.TTL), node.limits.leaseTtlSecondsMin);
  let { ID } = request;
  while (ID === 0n) ID = randomBytes(8).readBigUInt64BE() >> 1n;
  const { revision } = await store.grant(leaseFromWire(ID), seconds * 1000, node.options(call));
  return { header: node.header(revision), ID, TTL: BigInt(seconds) };
}

/** etcd looks at the caller and at alarms before it looks at the time. */
async function refusalOfTtl(node: EtcdNode, call: Call): Promise<EtcdError> {
  const { access, alarms } = await node.store.readAdmin(node.options(call));
  checkCaller(access, await node.callerOf(call));
  if (alarms.some(({ kind }) => kind === "corrupt")) return etcdError("corrupt");
  return etcdError(alarms.length > 0 ? "noSpace" : "leaseTtlTooLarge");
}
