// What differs in a group that forms itself: members come and go, and nobody adds or replaces them by hand.
import { isMember, type NodeId, none, punctuated } from "@quorate/core";
import type { Finding, FindingCode } from "../api/finding.ts";
import type { FormingStatus } from "../api/forming.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { explainArbiter } from "./arbiter.ts";
import { explainBackup } from "./backup.ts";
import { explainLeader } from "./leader.ts";
import { instancesOf, type NextLoss, nextLoss, type InstanceWithRole, stoppedBy } from "./loss.ts";
import { explainPeers } from "./peers.ts";
import { capitalized, contactOf, named, shortOrigin, span, votersIn } from "./words.ts";

type InstanceStatus = ReplicaStatus & { readonly forming: FormingStatus };

/** The findings that every member derives from what the leader has told it, so that one member can speak for all. */
export const rosterCodes: ReadonlySet<FindingCode> = new Set([
  "no_spare_voter",
  "voters_not_spread",
  "instance_silent",
  "instance_leaving",
  "backup_failing",
  "no_arbiter",
]);

/** How many election timeouts a change of leader may take. */
const graceTimeouts = 3;
/** How long trouble with a peer must last, in milliseconds: longer than the leader takes to deal with it. */
const lastingMs = 15_000;
/** How long it may take to join, or to come back after leaving, in milliseconds. */
const restartMs = 120_000;

/** What to do about two such groups of one name. */
export const meetRemedy: string =
  "Once both groups have a leader, one joins the other by itself, and gives up what only it has stored. " +
  "The group that last took over the backup target prevails, or else the older one. If they are meant " +
  "to be separate, give each its own cluster id and its own name for discovery.";

/** Takes the place of the findings about origins, the leader and peers. An ordinary deploy is mere information. */
export function explainForming(status: InstanceStatus): readonly Finding[] {
  const loss = nextLoss(status);
  const instances = loss === undefined ? [] : instancesOf(status);
  return [
    ...otherGroup(status),
    ...waiting(status),
    ...leader(status),
    ...explainBackup(status.forming),
    ...links(status, instances),
    ...(loss === undefined
      ? []
      : [
          ...noSpare(status, instances, loss),
          ...arbiter(status),
          ...notSpread(instances, loss),
          ...silent(instances),
          ...leaving(instances, loss),
        ]),
  ];
}

function otherGroup({ id, origin, forming: { otherOrigin } }: InstanceStatus): readonly Finding[] {
  if (otherOrigin === undefined || origin === undefined || otherOrigin === origin.id) return [];
  return [
    {
      code: "different_groups",
      severity: "error",
      message:
        `Node ${id} belongs to the group ${shortOrigin(origin.id)}, and the group ` +
        `${shortOrigin(otherOrigin)} has the same name: both may run the same jobs and hold the same locks.`,
      remedy: meetRemedy,
      peers: [],
      subject: [origin.id, otherOrigin].toSorted().join(" "),
    },
  ];
}

function waiting({ id, forming, confState, runningMs }: InstanceStatus): readonly Finding[] {
  const { phase, waitsFor = "it does not say why" } = forming;
  if (phase === "joined") return [];
  const [why = "", ...steps] = waitsFor.split(". ");
  const remedy = steps.map((step) => `${step}.`).join(" ");
  const who = capitalized(named([id], forming.instances));
  if (phase === "stranded") {
    const message = `${who} cannot serve calls; ${punctuated(why)}`;
    const peers = votersIn(confState);
    return [{ code: "instance_stranded", severity: "error", message, remedy, peers }];
  }
  const isUsual = phase === "joining" && runningMs < restartMs;
  const what = phase === "joining" ? `has been joining for ${span(runningMs)}` : "has no group";
  const message = `${who} ${what}; ${punctuated(why)}`;
  return [{ code: "instance_joining", severity: isUsual ? "info" : "warning", message, remedy }];
}

function leader(status: InstanceStatus): readonly Finding[] {
  const { id, forming, confState, strain, electionTimeoutMs } = status;
  // What it waits for says more than that it cannot lead.
  if (forming.phase === "seeking" || !isMember(confState, id)) return [];
  if (forming.phase !== "joined" && !votersIn(confState).includes(id)) return [];
  const isBrief =
    status.leader === none &&
    forming.phase !== "stranded" &&
    strain.leaderlessMs <= graceTimeouts * electionTimeoutMs;
  const findings = explainLeader(status);
  return isBrief ? findings.map((one) => ({ ...one, severity: "info", remedy: "" })) : findings;
}

/** Trouble with peers that the leader does not take for silent, and so does nothing about. */
function links(status: InstanceStatus, instances: readonly InstanceWithRole[]): readonly Finding[] {
  if (status.forming.isLeaving) return [];
  const isLasting = (id: NodeId, code: FindingCode): boolean => {
    const { forMs = 0, stalledMs = 0 } = contactOf(status, id) ?? {};
    return forMs > lastingMs && (code !== "peer_stalled" || stalledMs > lastingMs);
  };
  return explainPeers(status).flatMap((finding) => {
    const { code, peers = [] } = finding;
    const peer = instances.find(({ id }) => peers.includes(id));
    if (peer === undefined || peer.isLeaving || !isLasting(peer.id, code)) return [];
    if (code === "peer_silent" || (peer.health === "silent" && code !== "peer_one_way")) return [];
    if (code !== "peer_unreachable") return [finding];
    const remedy = `Node ${peer.id} answers the leader: let all instances reach one another's port.`;
    return [{ ...finding, remedy }];
  });
}

function noSpare(
  status: InstanceStatus,
  instances: readonly InstanceWithRole[],
  { spareCount, withBadDisk, ready, sentences }: NextLoss,
): readonly Finding[] {
  if (spareCount !== 0) return [];
  const away = instances.filter(({ isVoter, health }) => isVoter && health === "silent");
  const isOverdue = away.some(({ id, isLeaving }) => {
    const contact = contactOf(status, id);
    // Followers do not talk to one another.
    const quietMs = status.role === "leader" ? (contact?.heardAgoMs ?? contact?.forMs) : 0;
    const awayMs = (contact?.connected === true ? quietMs : contact?.forMs) ?? 0;
    return awayMs > (isLeaving ? restartMs : lastingMs);
  });
  const more = away.length === 0 ? "Run three instances or more." : "Start another instance.";
  const usual = ready.length === 0 ? more : "";
  return [
    {
      code: "no_spare_voter",
      severity: isOverdue && ready.length === 0 ? "warning" : "info",
      message: sentences.join(" "),
      remedy:
        withBadDisk.length > 0 ? `Check the disk of ${named(withBadDisk, instances)}.` : usual,
      peers: [],
    },
  ];
}

/** A group that is being founded, or is ending, has no arbiter for a moment. */
function arbiter({ forming, runningMs }: InstanceStatus): readonly Finding[] {
  return runningMs > lastingMs && !forming.isLeaving ? explainArbiter(forming) : [];
}

/**
 * Finds a zone or a machine whose loss would stop the group. It is not reported if all instances run in that
 * one place, since their operator knows that.
 */
function notSpread(instances: readonly InstanceWithRole[], loss: NextLoss): readonly Finding[] {
  if (loss.spareCount <= 0) return [];
  return (["zone", "host"] as const).flatMap((place): Finding[] => {
    const [name] = place === "zone" ? loss.fatalZones : loss.fatalHosts;
    const places = new Set(instances.map((instance) => instance[place]).filter(Boolean));
    if (name === undefined || places.size < 2) return [];
    const there = instances.filter((one) => one.isVoter && one[place] === name).map(({ id }) => id);
    return [
      {
        code: "voters_not_spread",
        severity: "info",
        message: `${stoppedBy(place, name)} The voters there are ${named(there, instances)}.`,
        remedy:
          places.size < 3
            ? `Use a third ${place}.`
            : `If this lasts, run about as many instances for each ${place}: the leader then spreads the ` +
              "voters.",
        peers: [],
        subject: place,
      },
    ];
  });
}

function silent(instances: readonly InstanceWithRole[]): readonly Finding[] {
  const peers = instances
    .filter(({ health, isLeaving }) => health === "silent" && !isLeaving)
    .map(({ id }) => id);
  if (peers.length === 0) return [];
  const message =
    `The leader does not hear from ${named(peers, instances)}. If this lasts, the leader replaces a ` +
    "silent voter with a learner, and removes a silent learner.";
  return [{ code: "instance_silent", severity: "info", message, remedy: "", peers }];
}

function leaving(instances: readonly InstanceWithRole[], loss: NextLoss): readonly Finding[] {
  const peers = instances.filter(({ isLeaving }) => isLeaving).map(({ id }) => id);
  if (peers.length === 0) return [];
  const isHeldUp =
    loss.ready.length === 0 &&
    loss.catchingUp.length > 0 &&
    instances.every(
      ({ isVoter, isLeaving, health }) => !isVoter || isLeaving || health === "silent",
    );
  const [, ofLearners = ""] = loss.sentences;
  return [
    {
      code: "instance_leaving",
      severity: isHeldUp ? "warning" : "info",
      message: isHeldUp
        ? ofLearners
        : `${capitalized(named(peers, instances))} ${peers.length === 1 ? "is" : "are"} leaving.`,
      remedy: isHeldUp
        ? "Let them run until then. Stop an instance only once its replacement is ready."
        : "",
      peers,
    },
  ];
}
