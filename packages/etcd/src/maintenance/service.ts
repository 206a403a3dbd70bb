import { RaftError } from "@quorate/core";
import type { Handlers } from "../api/call.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import { clusterVersion, etcdVersion } from "../api/version.ts";
import type { MemberList } from "../cluster/member-list.ts";
import { requireRoot, requireUser } from "../cluster/service.ts";
import { DowngradeRequest_DowngradeAction as Action, type Maintenance } from "../proto/rpc_pb.ts";
import { alarmText, manageAlarms } from "./alarms.ts";
import type { Quota } from "./quota.ts";

/** The calls of the service Maintenance, except for those about copies of the store. */
export function maintenanceService(
  node: EtcdNode,
  memberList: MemberList,
  quota: Quota,
): Omit<Handlers<typeof Maintenance>, "snapshot" | "hash" | "hashKV"> {
  const { store, replica, cachedStatus } = node;
  return {
    async status(_, call) {
      await requireUser(node, call);
      const { commitIndex, appliedIndex } = replica.status();
      // etcdctl divides by the size.
      const sizeBytes = BigInt(Math.max(1, Math.ceil(store.sizeBytes)));
      const alarms = store.admin.alarms.map(alarmText);
      return {
        header: node.header(),
        version: etcdVersion,
        storageVersion: clusterVersion,
        dbSize: sizeBytes,
        dbSizeInUse: sizeBytes,
        dbSizeQuota: BigInt(quota.bytesMax),
        leader: memberList.idOf(cachedStatus.leader),
        raftIndex: BigInt(commitIndex),
        raftAppliedIndex: BigInt(appliedIndex),
        raftTerm: BigInt(cachedStatus.term),
        errors: cachedStatus.leader === 0 ? [etcdError("noLeader").message, ...alarms] : alarms,
        isLearner: cachedStatus.isLearner,
        downgradeInfo: {},
      };
    },
    async alarm(request, call) {
      const alarms = await manageAlarms(node, request, call);
      return { header: node.header(), alarms };
    },
    /** Memory is free as soon as history is compacted. A snapshot frees the disk as well. */
    async defragment(_, call) {
      await requireRoot(node, call);
      await replica.snapshot({ signal: call.signal, timeoutMs: defragmentMs });
      return {};
    },
    async moveLeader({ targetID }, call) {
      await requireRoot(node, call);
      if (cachedStatus.leader !== replica.id) throw etcdError("notLeader");
      const target = memberList.list().find(({ id }) => id === targetID);
      if (target?.votes !== true) throw etcdError("badLeaderTransferee");
      await replica.transferLeadership(target.node, node.options(call)).catch((error: unknown) => {
        if (!(error instanceof RaftError) || error.code !== "transfer_failed") throw error;
        throw new EtcdError(Code.unknown, `${etcdError("timeout").message}, ${tooLong}`);
      });
      return {};
    },
    /** No older version of etcd can take over, so there is never anything to cancel. */
    async downgrade({ action, version }, call) {
      await requireRoot(node, call);
      if (action === Action.CANCEL) {
        return { header: node.header(), version: clusterVersion.slice(0, -2) };
      }
      const isVersion = /^\d+\.\d+(\.\d+)?$/.test(version);
      throw etcdError(isVersion ? "invalidDowngradeTargetVersion" : "wrongDowngradeVersionFormat");
    },
  };
}

const tooLong = "leader transfer took too long";
/** How long a snapshot may take, in milliseconds. */
const defragmentMs = 600_000;
