// What a running member makes of its probes, apart from deciding its next step.
import { membersOf } from "@quorate/core";
import type { Member } from "./member.ts";
import { pauseOf } from "./rules/permit.ts";
import { membersIn, type ProbeResult, type View, type Wait, waitFor } from "./rules/view.ts";

const behind = waitFor(
  "behind",
  30_000,
  "this instance has not caught up with its leader: keep the other instances running until it has. " +
    "If this lasts, check whether its disk, its network or its state machine is too slow for the rate " +
    "of writes",
);

const fragile = waitFor(
  "fragile",
  20_000,
  "this instance is not ready until the group could survive the loss of another instance: this one " +
    "must be able to become a voter, and every voter that does not answer must have been replaced. If " +
    "this lasts, check whether its version is too old for the group's data, the instances are short of CPU " +
    "time, or the backup target fails while the disk of a voter is full",
);

/** Returns what a member waits for that has a leader, or undefined if it waits for nothing. */
export function routineWaitOf<Query, Reply>(member: Member<Query, Reply>): Wait | undefined {
  if (!member.reporter.isCaughtUp) return behind;
  if (!member.gate.isOpen) return pauseOf(member.gate.permit);
  const difference = member.lease.holder?.difference;
  if (difference !== undefined) return unshared(difference);
  return member.reporter.mayBeReady ? undefined : fragile;
}

function unshared(difference: string): Wait {
  const reason =
    `the instances have different backup targets: ${difference}. So the group does not continue by ` +
    "itself after a loss, and each target may lack the newest backup. Give all the same backup target, " +
    "and check that a directory is mounted on every machine. In a move to another target, this passes";
  return { ...waitFor("backup differs", 2000, reason), code: "invalid_options" };
}

/** Tells `member` where its peers are, which of them have ended, and whether its group has a successor. */
export function noteProbes<Query, Reply>(member: Member<Query, Reply>, view: View): void {
  const { network, connected, lease } = member;
  for (const { address, member: seen } of membersIn(view)) {
    if (seen.origin === network.origin) lease.onAnnouncedHistory(seen.standing);
    // An answer may be older than the connection, and from an address that the peer has left.
    if (connected.includes(seen.id)) continue;
    if (seen.origin === network.origin) network.seenAt(seen.id, address);
  }
  lease.succession.onTaken(membersIn(view).flatMap((other) => other.member.standing?.taken ?? []));
  for (const id of member.isLeader ? membersOf(member.replica.members.list().confState) : []) {
    const address = network.addressOf(id);
    const probe = view.probes.find((one) => one.address === address);
    if (!connected.includes(id) && probe !== undefined && showsEnd(probe)) network.noteEnded(id);
  }
}

/** Whether `probe` shows that the member which had its address is no longer there. */
function showsEnd(probe: ProbeResult): boolean {
  if (probe.kind !== "answered") return probe.kind !== "silent";
  const { member, accepted } = probe.announcement;
  return member === undefined && accepted === undefined;
}
