import type { Alarm } from "@quorate/store";
import type { Call } from "../api/call.ts";
import type { EtcdNode } from "../api/node.ts";
import { hexOf, idOfHex } from "../cluster/ids.ts";
import { requireRoot, requireUser } from "../cluster/service.ts";
import {
  type AlarmMember,
  type AlarmRequest,
  AlarmRequest_AlarmAction as Action,
  AlarmType,
} from "../proto/rpc_pb.ts";

const kinds: Readonly<Partial<Record<AlarmType, Alarm["kind"]>>> = {
  [AlarmType.NOSPACE]: "no-space",
  [AlarmType.CORRUPT]: "corrupt",
};

/** Lists, raises or clears alarms. Resolves with those that the request concerns. */
export async function manageAlarms(
  node: EtcdNode,
  { action, memberID, alarm: type }: AlarmRequest,
  call: Call,
): Promise<AlarmMember[]> {
  await (action === Action.GET ? requireUser(node, call) : requireRoot(node, call));
  const kind = kinds[type];
  const { alarms } = await node.store.readAdmin(node.options(call));
  if (action === Action.GET) {
    return alarms.filter((one) => type === AlarmType.NONE || one.kind === kind).map(memberOf);
  }
  if (kind === undefined) return [];
  const alarm = { kind, member: hexOf(memberID) };
  const isRaised = alarms.some((one) => one.kind === kind && one.member === alarm.member);
  const isToBeRaised = action === Action.ACTIVATE;
  if (!isToBeRaised && !(action === Action.DEACTIVATE && isRaised)) return [];
  const store = await node.enter(call);
  await store.administer({ kind: isToBeRaised ? "raise" : "clear", alarm }, node.options(call));
  // What this member says about its health from now on must know of it.
  await node.store.readAdmin(node.options(call));
  return [memberOf(alarm)];
}

/** An alarm as it stands among the errors of a status. */
export function alarmText(alarm: Alarm): string {
  const { memberID } = memberOf(alarm);
  const type = alarm.kind === "no-space" ? "NOSPACE" : "CORRUPT";
  return `${memberID === 0n ? "" : `memberID:${memberID} `}alarm:${type} `;
}

function memberOf({ kind, member }: Alarm): AlarmMember {
  return {
    $typeName: "etcdserverpb.AlarmMember",
    memberID: idOfHex(member) ?? 0n,
    alarm: kind === "no-space" ? AlarmType.NOSPACE : AlarmType.CORRUPT,
  };
}
