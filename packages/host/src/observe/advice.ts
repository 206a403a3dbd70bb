// The advice of a replica, put right for a host: that has other commands, and places its copies itself.
import { type NodeId, none, RaftError } from "@quorate/core";
import {
  aboutHosts,
  type Finding,
  nodeWithOtherLog,
  type ReplicaStatus,
  reworded,
} from "@quorate/runtime";

/** What is left to do once a majority is lost for good, as the end of a sentence. */
export const wayBack: string =
  "recover the copies that are left, and restore them into new hosts: " +
  "quorate/docs/guides/groups.md#if-most-hosts-are-lost.";

/** How a host that cannot go on with its data is replaced. `old` stands for its id. */
function replacement(old: string): string {
  return (
    "start a host with a new id, an empty data directory and `join: true`; then, on one of the others, " +
    `call members.add for it, and members.remove(${old}), or run quorate member add and quorate member remove. ` +
    "Do that the other way round if it takes the same address"
  );
}

/**
 * What a replica advises, and what a host must do instead. They are found by their words, since the reason
 * for a refusal comes from the other host, which may run any version.
 */
const corrections: readonly (readonly [RegExp, string])[] = [
  [/give it a new one: quorate member replace (\d+) NEW( HOST:PORT)?/g, replacement("$1")],
  [
    /remove this node from the cluster and add one with a new id and an empty disk/g,
    `replace this host: ${replacement("its id")}`,
  ],
  [
    /Add it with quorate member add .*/g,
    "Nothing for a copy. For a host, call members.add or run quorate member add on another.",
  ],
  [/use quorate recover\./g, wayBack],
  [/Ask for the change of members again: /g, "Nothing: the hosts ask for the change again, and "],
  [/ If it is far away on purpose, give the other voters a higher priority\./g, ""],
  [/--join\b( or `join: true`)?/g, "`join: true`"],
];

/** `text`, about hosts, and with the advice that is right for them. */
function advisedForHosts(text: string): string {
  return aboutHosts(
    corrections.reduce((result, [wrong, right]) => result.replaceAll(wrong, right), text),
  );
}

/** Returns `finding` with the advice that is right for a host in its message and its remedy. */
export function findingForHosts(finding: Finding): Finding {
  const { message, remedy } = finding;
  return { ...finding, message: advisedForHosts(message), remedy: advisedForHosts(remedy) };
}

/**
 * Returns `error` with the advice that is right for a host. An error that needs no correction is
 * returned as it is.
 */
export function errorForHosts<Thrown>(error: Thrown): Thrown | RaftError {
  if (!(error instanceof RaftError) || error.code === "state_machine_failed") return error;
  return reworded(error, advisedForHosts(error.reason));
}

/** The hosts that have come back without their data, according to a host's status in the catalog's group. */
export function emptiedHosts({ id, last, apart, peers }: ReplicaStatus): NodeId[] {
  const isRefusedFounder = apart.some(({ origin }) => origin?.founders.includes(id));
  if (last.index === none && isRefusedFounder) return [id];
  const named = peers.flatMap(({ connected, lostReason }) => {
    const host = nodeWithOtherLog(lostReason);
    return connected || host === undefined ? [] : [host];
  });
  return [...new Set(named)];
}

/** What is the matter with such a host, and what to do. Both are to be put into a sentence. */
export function aboutEmptied(host: NodeId): { readonly what: string; readonly remedy: string } {
  return {
    what: `host ${host} has come back without its data, and is refused, since it has forgotten its votes`,
    remedy:
      `stop host ${host}. If its volume was not mounted, mount that and start it again. If the data is ` +
      `lost, ${replacement(String(host))}`,
  };
}
