import type { NodeId } from "@quorate/core";
import { aboutHosts, type Finding, type FindingCode, ranked } from "@quorate/runtime";
import { hostOf } from "../api/ids.ts";
import { type GroupFacts, spareOf } from "./facts.ts";
import { groupsNamed, listing, placeNamed } from "./words.ts";

/** What is about the process or its links, whichever group has noticed. */
export const ofProcess: ReadonlySet<FindingCode> = new Set([
  "thread_pool_full",
  "loop_late",
  "certificate_expires",
  "packets_lost",
]);

/** What is about one other node. */
const ofPeer: ReadonlySet<FindingCode> = new Set([
  "peer_one_way",
  "peer_unreachable",
  "peer_silent",
  "peer_stalled",
  "leader_silent",
]);

/** What follows from the lack of a majority. */
const ofStandstill: ReadonlySet<FindingCode> = new Set([
  "no_majority",
  "log_behind",
  "votes_withheld",
  "lease_promised",
  "not_a_voter",
  "election_under_way",
  "commit_stalled",
  "writes_busy",
  "reads_stalled",
]);

/** What is part of a move. */
const ofMove: ReadonlySet<FindingCode> = new Set([
  "not_a_member",
  "not_a_voter",
  "peer_unreachable",
  "change_under_way",
  "joint_configuration",
  "transfer_under_way",
  "snapshot_under_way",
]);

/** Where the advice for a replica would be wrong: the hosts, not people, change the members of a group. */
const remedies: Partial<Record<FindingCode, string>> = {
  peer_unreachable: "That host is up, but these copies do not run there: its own findings say why.",
  no_majority: "Those hosts are up, but these copies do not run there: their own findings say why.",
  not_a_member:
    "Nothing, if this host was started to join: call members.add or run quorate member add on one of the others.",
};

/** The findings of a copy that neither the hosts that are `down` nor a move explain. */
export function unexplained(
  findings: readonly Finding[],
  { voters, move }: Pick<GroupFacts, "voters" | "move">,
  down: ReadonlySet<NodeId>,
): readonly Finding[] {
  return findings.filter(({ code, peers = [] }) => {
    const hosts = peers.map(hostOf);
    if (ofPeer.has(code) && hosts.every((host) => down.has(host))) return false;
    if (ofStandstill.has(code) && spareOf(voters, down) < 0) return false;
    if (move === undefined || !ofMove.has(code)) return true;
    return ofPeer.has(code) && !hosts.every((host) => host === move.to || host === move.from);
  });
}

/** The findings of one group. The catalog has no name. */
export interface GroupFindings {
  readonly name?: string;
  readonly findings: readonly Finding[];
}

/** One finding for each cause, in the words of the group that it hits hardest. */
export function summedUp(all: readonly GroupFindings[]): Finding[] {
  const byCause = new Map<string, (Finding & { readonly name: string | undefined })[]>();
  for (const { name, findings } of all) {
    for (const finding of findings) {
      const key = causeOf(finding);
      const same = byCause.getOrInsert(key, []);
      if (same.length === 0 || same.at(-1)?.name !== name) same.push({ ...finding, name });
    }
  }
  return [...byCause.values()].flatMap((same) => {
    const [worst] = ranked(same);
    if (worst === undefined) return [];
    const { code, severity, subject, name } = worst;
    const groups = same.flatMap((one) => one.name ?? []);
    const place = placeNamed(name);
    const others =
      groups.length > 1 || groups[0] !== name ? ` This concerns ${groupsNamed(groups)}.` : "";
    const words = aboutHosts(worst.message);
    const peers = peersOf(worst);
    return {
      code,
      severity,
      message: ofProcess.has(code) ? words : `In ${place}: ${words}${others}`,
      remedy: remedies[code] ?? aboutHosts(worst.remedy),
      ...(peers && { peers }),
      ...listing(groups),
      ...(subject !== undefined && { subject }),
    };
  });
}

/** A key that the findings of all groups share if they have the same cause. */
export function causeOf(finding: Finding): string {
  return `${finding.code} ${peersOf(finding)?.join() ?? ""} ${finding.subject ?? ""}`;
}

/** The hosts that tell one cause from another. In other findings, the peers differ from group to group. */
function peersOf({ code, peers }: Finding): readonly NodeId[] | undefined {
  if (code === "member_slow" || code === "timing_differs") {
    return peers?.map(hostOf).toSorted((a, b) => a - b);
  }
  return ofPeer.has(code) || ofProcess.has(code) ? peers?.map(hostOf) : undefined;
}
