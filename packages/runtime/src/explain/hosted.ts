// What is said about the copies of a group on hosts. Nobody knows a copy by its id, so texts name its host.
import type { NodeId } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";

/** The highest id of a host. */
export const hostIdMax = 9999;

/** The host that holds the copy `node`. */
export function hostOf(node: NodeId): NodeId {
  return node % (hostIdMax + 1);
}

/** The words of the program, which are left alone: a quoted name, and the error of a state machine. */
const foreign = /"(?:[^"\\]|\\.)*"|state_machine_failed: [^;]*/;
const naming =
  /\b([Nn]odes?|leader|voters after it [a-z ]+:|voters|learners) (\d+(?:(?:,| and) \d+\b)*)/;
const foreignOrNaming = new RegExp(`${foreign.source}|${naming.source}`, "g");

/** What a replica says about nodes, said about their hosts. */
export function aboutHosts(text: string): string {
  return text.replaceAll(foreignOrNaming, (all, noun?: string, ids: string = "") => {
    if (noun === undefined) return all;
    const hosts = ids.replaceAll(/\d+/g, (id) => String(hostOf(Number(id))));
    return `${noun.replace("Node", "Host").replace("node", "host")} ${hosts}`;
  });
}

/** `finding`, with hosts in place of nodes in its texts and its `peers`. */
export function findingAboutHosts(finding: Finding): Finding {
  const { message, remedy, peers } = finding;
  return {
    ...finding,
    message: aboutHosts(message),
    remedy: aboutHosts(remedy),
    ...(peers && { peers: [...new Set(peers.map(hostOf))] }),
  };
}

/** The findings for a replica that a host has given out. `explainCopy` gives those of the copy on that host. */
export function explainHosted(
  { id, state, hosted }: ReplicaStatus,
  explainCopy: () => readonly Finding[],
): readonly Finding[] {
  const severity = "error";
  if (state === "removed") {
    const message = `The group was removed, and host ${hostOf(id)} no longer serves it.`;
    return [{ code: "replica_removed", severity, message, remedy: "" }];
  }
  if (state === "closed") {
    const message = `This replica of the group, or host ${hostOf(id)} itself, is closed.`;
    const remedy = "Ask a host that runs for the group again.";
    return [{ code: "replica_closed", severity, message, remedy }];
  }
  // Without a copy, the host takes no part in the group, and knows nothing against it.
  return hosted === "absent" ? [] : explainCopy().map(findingAboutHosts);
}
