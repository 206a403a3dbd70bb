import { RaftError } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import { type Caller, checkCaller, checkRoot } from "@quorate/store";
import type { Call, Handlers } from "../api/call.ts";
import type { EtcdNode } from "../api/node.ts";
import type { EtcdMemberOptions } from "../api/options.ts";
import type { Cluster, Member } from "../proto/rpc_pb.ts";
import { type Left, MemberChanges, type Requester } from "./changes.ts";
import type { Listed, MemberList } from "./member-list.ts";

/** The service that lists members, for any user, and changes them, for those with the role `root`. */
export function clusterService(
  node: EtcdNode,
  memberList: MemberList,
  options: EtcdMemberOptions,
): Handlers<typeof Cluster> {
  const changes = new MemberChanges(node, memberList, options);
  const answer = (members: readonly Listed[]) => ({
    header: node.header(0),
    members: members.map(memberOf),
  });
  const begin = async (call: Call): Promise<Requester> => {
    const left = countdown(node.options(call).timeoutMs);
    return { caller: await requireRoot(node, call), left };
  };
  return {
    async memberList({ linearizable }, call) {
      if (linearizable) await node.store.readAdmin(node.options(call));
      await requireUser(node, call);
      return answer(memberList.list());
    },
    async memberAdd({ peerURLs, isLearner }, call) {
      const { raftAttributes, members } = await changes.add(peerURLs, isLearner, await begin(call));
      const member = { ID: raftAttributes.id, peerURLs: [...raftAttributes.peerUrls], isLearner };
      return { ...answer(members), member };
    },
    memberRemove: async ({ ID }, call) => answer(await changes.remove(ID, await begin(call))),
    memberUpdate: async ({ ID, peerURLs }, call) =>
      answer(await changes.update(ID, peerURLs, await begin(call))),
    memberPromote: async ({ ID }, call) => answer(await changes.promote(ID, await begin(call))),
  };
}

/** The caller, who must have the role `root` by the rules that have been applied here. Needs no leader. */
export async function requireRoot(node: EtcdNode, call: Call): Promise<Caller> {
  const caller = await node.callerOf(call);
  checkRoot(node.store.admin.access, caller);
  return caller;
}

/** Fails if by those rules the caller is no user. */
export async function requireUser(node: EtcdNode, call: Call): Promise<void> {
  const caller = await node.callerOf(call);
  checkCaller(node.store.admin.access, caller);
}

function countdown(totalMs: number): Left {
  const scope = new Scope(new NodeClock(), undefined, totalMs);
  return () => {
    if (scope.isOverdue()) {
      throw new RaftError("unavailable", "the members could not be changed in time");
    }
    return { timeoutMs: Math.ceil(scope.leftMs) };
  };
}

function memberOf({ id, name, peerUrls, clientUrls, isLearner }: Listed): Member {
  const urls = { peerURLs: [...peerUrls], clientURLs: [...clientUrls] };
  return { $typeName: "etcdserverpb.Member", ID: id, name, ...urls, isLearner };
}
