import type { InstanceView } from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import { encodeMessage, type Roster } from "./messages.ts";
import type { SeenMember } from "./rules/voters.ts";

/** What a roster needs from the leader's instance. */
export interface RosterDeps {
  /** Returns the origin of another group that is in sight, if there is one. */
  otherOrigin(): string | undefined;
  /** Returns what to tell the members about the backups, given what they were told before. */
  backup(before: Roster["backup"]): Roster["backup"];
}

/**
 * Keeps what a leader tells its members about the group. It begins as the last roster of the previous leader,
 * which stands for the members that have yet to report.
 */
export class RosterDraft {
  roster: Roster;
  checksum: number;
  readonly #deps: RosterDeps;

  constructor(deps: RosterDeps, previous: Roster) {
    this.#deps = deps;
    this.roster = { ...previous, mayContinue: undefined };
    this.checksum = crc32c(encodeMessage(this.roster));
  }

  /** Records the state of `members`. If the leader `isNew`, it has not observed their health yet. */
  update(members: readonly SeenMember[], isNew: boolean, noArbiter: string | undefined): void {
    const instances = members.map((member) => this.#viewOf(member, isNew));
    const roster: Roster = {
      instances,
      otherOrigin: this.#deps.otherOrigin(),
      noArbiter,
      backup: this.#deps.backup(this.roster.backup),
    };
    if (JSON.stringify(roster) === JSON.stringify(this.roster)) return;
    this.roster = roster;
    this.checksum = crc32c(encodeMessage(roster));
  }

  #viewOf(member: SeenMember, isNew: boolean): InstanceView {
    const { id, zone, host, name, isResponsive, healthyMs, isLeaving, hasReported } = member;
    const health = healthyMs === undefined ? (isResponsive ? "behind" : "silent") : "healthy";
    const before = hasReported ? undefined : this.roster.instances.find((one) => one.id === id);
    if (before === undefined) return { id, zone, host, name, health, isLeaving };
    return isNew ? before : { ...before, health };
  }
}
