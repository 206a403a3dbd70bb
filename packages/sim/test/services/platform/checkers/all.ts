import type { Entry } from "@quorate/core";
import type { Step } from "../../../../src/whole/store/model/reference-store.ts";
import type { PlatformPlan, JobPlan } from "../plan.ts";
import type { Conditions } from "./conditions.ts";
import { Growth } from "./growth.ts";
import type { MemberState } from "./leadership.ts";
import { type Group, Origins } from "./origins.ts";
import { ReportChecker } from "./reports.ts";
import { SlotChecker } from "./slots.ts";
import { TurnChecker } from "./turns.ts";

/**
 * All checkers of a service. Safety is checked within each group, and progress for the service as
 * a whole.
 */
export class PlatformCheckers {
  /** The group that all processes belong to, or last did. Progress is demanded only of this one. */
  group: Group;
  readonly origins: Origins;
  readonly revisions: Growth;
  readonly reports: ReportChecker;
  readonly lead: TurnChecker;
  readonly lock: TurnChecker;
  readonly jobs: ReadonlyMap<JobPlan, SlotChecker>;

  constructor(plan: PlatformPlan, conditions: Conditions) {
    this.origins = new Origins(conditions);
    this.group = this.origins.of("");
    this.revisions = new Growth("revision", conditions);
    this.reports = new ReportChecker(conditions);
    this.lead = new TurnChecker(conditions, "nobody-leads");
    this.lock = new TurnChecker(conditions, "lock-not-given");
    this.jobs = new Map(plan.jobs.map((job) => [job, new SlotChecker(conditions, job)]));
  }

  /** A member of `group` is about to apply `entry`. Returns the steps of the model that are new. */
  take(group: Group, entry: Entry): readonly Step[] {
    const steps = group.take(entry);
    for (const step of group === this.group ? steps : []) {
      for (const job of this.jobs.values()) job.check(step.state);
    }
    return steps;
  }

  /** Call this about ten times a second, with the running members of `group`. */
  check(members: readonly MemberState[]): void {
    const { state } = this.group.reference;
    this.group.expiry.check(state, members);
    this.lead.check();
    this.lock.check();
    for (const job of this.jobs.values()) job.check(state);
  }

  finish(): void {
    for (const job of this.jobs.values()) job.finish();
    this.origins.finish();
  }
}
