// What is wrong with the hosts, as far as it follows from the catalog and the links.
import { type NodeId, none, punctuated, quorum, RaftError } from "@quorate/core";
import type { Finding, ReplicaStatus } from "@quorate/runtime";
import { aboutCopy } from "../routing/errors.ts";
import { aboutEmptied, emptiedHosts, wayBack } from "./advice.ts";
import { remedyForDamage } from "./damage.ts";
import { downIn, type GroupFacts, type HostFacts, hostStatusOf, spareOf } from "./facts.ts";
import { groupsNamed, hostsNamed, listing } from "./words.ts";

/** From how many copies on, and which share of the fuller host's, a difference is worth telling. */
const uneven = { countMin: 8, shareMin: 1 / 4 };

/** The findings about hosts and placement. `catalog` is the status of this host in the catalog's group. */
export function causesIn(facts: HostFacts, catalog: ReplicaStatus): Finding[] {
  const emptied = emptiedHosts(catalog);
  // The others only seem to be down, and nobody must remove them.
  if (emptied.includes(facts.id)) return [cameBackEmpty(facts.id)];
  return [
    ...emptied.map(cameBackEmpty),
    ...hostsDown(facts, catalog),
    ...catalogUnavailable(facts, catalog),
    ...unclaimed(facts, catalog),
    ...failed(facts),
    ...lostLogs(facts),
    ...missingCopies(facts),
    ...moves(facts),
    ...unplaceable(facts),
    ...unevenSpread(facts),
  ];
}

function cameBackEmpty(host: NodeId): Finding {
  const { what, remedy } = aboutEmptied(host);
  return {
    code: "replica_failed",
    severity: "error",
    message: sentence(what),
    remedy: sentence(remedy),
    peers: [host],
    subject: "empty",
  };
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

function hostsDown(facts: HostFacts, catalog: ReplicaStatus): Finding[] {
  const down = downIn(facts);
  if (down.size === 0) return [];
  const peers = [...down];
  const hit = facts.groups.filter(({ voters }) => voters.some((id) => down.has(id)));
  const spare = ({ voters, lost }: GroupFacts): number =>
    spareOf(voters, lost.length === 0 ? down : new Set([...down, ...lost]));
  const [stopped, bare] = [
    hit.filter((one) => spare(one) < 0),
    hit.filter((one) => spare(one) === 0),
  ];
  const costs = [
    ...(stopped.length > 0 ? [`${groupsNamed(stopped)} without a majority`] : []),
    ...(bare.length > 0 ? [`${groupsNamed(bare)} without a spare copy`] : []),
  ];
  const cost = costs.length > 0 ? `That leaves ${costs.join(", and ")}.` : "No group is at risk.";
  const lacksMajority = stopped.length > 0 || spareOf(catalog.voters, down) < 0;
  const isSpared = facts.hosts.every(({ isAlive, isDrained }) => isAlive || isDrained);
  return [
    {
      code: "host_down",
      severity: stopped.length > 0 ? "error" : isSpared && hit.length === 0 ? "info" : "warning",
      message: `Host ${facts.id} does not hear from ${hostsNamed(peers)}. ${cost}`,
      remedy:
        `Start ${hostsNamed(peers)}, or fix the connection. ` +
        (lacksMajority
          ? "No data is lost as long as the disks of a majority of each group come back. " +
            `If they are lost for good, ${wayBack}`
          : "If a host is gone for good, first add a host with a new id. Then call members.remove or run " +
            "quorate member remove, which moves the copies of the lost host to hosts that have none of their group."),
      peers,
      ...listing([...stopped, ...bare]),
    },
  ];
}

function catalogUnavailable(facts: HostFacts, { voters }: ReplicaStatus): Finding[] {
  const down = downIn(facts);
  if (voters.length === 0 || spareOf(voters, down) >= 0) return [];
  const peers = voters.filter((id) => down.has(id));
  return [
    {
      code: "catalog_unavailable",
      severity: "error",
      message:
        `Host ${facts.id} hears ${voters.length - peers.length} of the catalog's ${voters.length} voters, ` +
        `and ${quorum(voters.length)} are needed. No group can be created, moved or removed, and no host ` +
        "added. Groups with a majority of their own keep working.",
      remedy: `Bring back ${hostsNamed(peers)}, or enough of them. If they are lost for good, ${wayBack}`,
      peers,
    },
  ];
}

function unclaimed({ id, groups }: HostFacts, { electionTimeoutMs }: ReplicaStatus): Finding[] {
  const waiting = groups.filter(({ state }) => state === "unclaimed");
  if (waiting.length === 0) return [];
  // The programs on the hosts never ask for a new group at the same moment.
  const isLate = waiting.some(({ waitedMs }) => waitedMs > 2 * electionTimeoutMs);
  return [
    {
      code: "copy_unclaimed",
      severity: isLate ? "warning" : "info",
      message: `Host ${id} has no state machine for ${groupsNamed(waiting)}, and runs no copy until then.`,
      remedy: `On host ${id}, call replica or shards for every name, or set the option groups.`,
      ...listing(waiting),
    },
  ];
}

/** One finding for each code of error, and for each remedy. */
function failed({ id, groups }: HostFacts): Finding[] {
  const all = groups.filter(({ state }) => state === "failed");
  const codeOf = ({ failure }: GroupFacts): string =>
    failure instanceof RaftError ? failure.code : "unknown";
  const causeOf = (group: GroupFacts): string =>
    `${codeOf(group)} ${String(group.damage?.isSpare)}`;
  const firsts = new Map(all.toReversed().map((group) => [causeOf(group), group]));
  return Array.from(firsts, ([cause, first]) => {
    const same = all.filter((group) => causeOf(group) === cause);
    const code = codeOf(first);
    const reason = aboutCopy(first.failure?.message ?? "it does not say why");
    const folders = same.flatMap(({ damage }) => damage?.folder ?? []);
    const which = same.length > 1 ? "copies" : "copy";
    return {
      code: code === "diverged" ? "state_diverged" : "replica_failed",
      severity: "error",
      message:
        `On host ${id}, the ${which} of ${groupsNamed(same)} stopped` +
        `${same.length > 1 ? ". The first says" : ""}: ${punctuated(reason)}`,
      remedy:
        first.damage === undefined
          ? `Fix what the reason names, then start host ${id} again.`
          : remedyForDamage(id, code, folders, first.damage.isSpare),
      subject:
        first.damage === undefined || first.damage.isSpare === true ? code : `${code}-needed`,
      ...listing(same),
    };
  });
}

function lostLogs({ id, groups }: HostFacts): Finding[] {
  const lacking = groups.filter(({ lost }) => lost.includes(id));
  if (lacking.length === 0) return [];
  return [
    {
      code: "replica_failed",
      severity: "warning",
      message: `Host ${id} has lost its copy of ${groupsNamed(lacking)}, and waits for a new one.`,
      remedy: `Check the disk of host ${id}. A new copy needs a majority of the group, and of the catalog.`,
      subject: "lost",
      ...listing(lacking),
    },
  ];
}

/** Groups that have fewer copies than they were given, and get none right now. */
function missingCopies({ hosts: all, groups }: HostFacts): Finding[] {
  const short = groups.filter(
    ({ hosts, wantedCount, move }) =>
      hosts.length > 0 && hosts.length < wantedCount && move === undefined,
  );
  const [worst] = short.toSorted((a, b) => a.hosts.length - b.hosts.length);
  if (worst === undefined) return [];
  const isBare = spareOf(worst.hosts, new Set()) === 0;
  const mayGrow = all.some(
    ({ id, isAlive, isDrained }) =>
      isAlive && !isDrained && !worst.hosts.includes(id) && !worst.declined.includes(id),
  );
  return [
    {
      code: "copies_missing",
      severity: isBare ? "warning" : "info",
      message:
        `Copies are missing in ${groupsNamed(short)}. ${JSON.stringify(worst.name)} has ${worst.hosts.length} of ` +
        `${worst.wantedCount}${isBare ? ", and stops if one of its hosts fails" : ""}.`,
      remedy: mayGrow
        ? "Wait until the hosts have made the copies, a few at a time."
        : "Start a host with a new id, and call members.add or run quorate member add. It then gets the copies.",
      ...listing(short),
    },
  ];
}

function moves({ groups }: HostFacts): Finding[] {
  const moving = groups.filter(({ move }) => move !== undefined);
  const overdue = moving.filter(({ move }) => move?.isOverdue);
  const told = overdue.length > 0 ? overdue : moving;
  if (told.length === 0) return [];
  const ends = (end: "from" | "to"): NodeId[] =>
    [...new Set(told.map(({ move }) => move?.[end] ?? none))]
      .filter((id) => id !== none)
      .sort((a, b) => a - b);
  const way = (["from", "to"] as const)
    .filter((end) => ends(end).length > 0)
    .map((end) => `${end} ${hostsNamed(ends(end))}`);
  const what = `${told.length > 1 ? "Copies" : "A copy"} of ${groupsNamed(told)}`;
  const verb = told.length > 1 ? "are" : "is";
  return [
    {
      code: "move_under_way",
      severity: overdue.length > 0 ? "warning" : "info",
      message: `${what} ${verb} moving ${way.join(" ")}${overdue.length > 0 ? ", and overdue" : ""}.`,
      remedy:
        overdue.length > 0
          ? "Unless the state is large, look at the findings of those hosts, and at the status of the group."
          : "",
      peers: [],
      ...listing(told),
    },
  ];
}

/** Copies that have to leave their host, and that no other can take. */
function unplaceable({ hosts, groups }: HostFacts): Finding[] {
  const drained = hosts.filter(({ isDrained }) => isDrained).map(({ id }) => id);
  const able = hosts.filter(({ isAlive, isDrained }) => isAlive && !isDrained).map(({ id }) => id);
  const stuck = groups.filter(
    (group) =>
      group.move === undefined &&
      drained.some((id) => group.hosts.includes(id)) &&
      able.every((id) => group.hosts.includes(id) || group.declined.includes(id)),
  );
  if (stuck.length === 0) return [];
  const peers = drained.filter((id) => stuck.some((group) => group.hosts.includes(id)));
  return [
    {
      code: "copies_not_spread",
      severity: "warning",
      message:
        `No host can take over ${groupsNamed(stuck)} from ${hostsNamed(peers)}, which should be drained: ` +
        "every other has a copy already, is down, or cannot run one.",
      remedy:
        "Add a host. Or call members.remove or run quorate member remove, after which these groups have a copy less.",
      peers,
      subject: "drain",
      ...listing(stuck),
    },
  ];
}

/** A large difference between the fullest host and the emptiest, which no move can lessen. */
function unevenSpread(facts: HostFacts): Finding[] {
  const able = hostStatusOf(facts).hosts.filter(({ isAlive, isDrained }) => isAlive && !isDrained);
  able.sort((a, b) => a.copies - b.copies);
  const [least, most] = [able[0], able.at(-1)];
  if (least === undefined || most === undefined) return [];
  const gap = most.copies - least.copies;
  if (gap < Math.max(uneven.countMin, uneven.shareMin * most.copies)) return [];
  const fixed = facts.groups.filter(
    ({ hosts }) => hosts.includes(most.id) && !hosts.includes(least.id),
  );
  if (!fixed.every(({ isPinned, declined }) => isPinned || declined.includes(least.id))) return [];
  const why = fixed.every(({ isPinned }) => isPinned)
    ? "were created with the option hosts"
    : `cannot run on host ${least.id}, or were created with the option hosts`;
  return [
    {
      code: "copies_not_spread",
      severity: "info",
      message:
        `Host ${most.id} has ${most.copies} copies and host ${least.id} has ${least.copies}, and no move ` +
        `can change that: ${groupsNamed(fixed)} ${why}.`,
      remedy: "Nothing, if you meant that. Otherwise let every host run every group.",
      peers: [most.id, least.id],
      subject: "uneven",
      ...listing(fixed),
    },
  ];
}
