import type { Entry } from "@quorate/core";
import { ReferenceStore } from "../../store/model/reference-store.ts";
import type { DeployPlan, JobPlan } from "../../plan/deploy-plan.ts";
import type { Conditions } from "./conditions.ts";
import { ExpiryChecker } from "./expiry.ts";
import { ReportChecker } from "./reports.ts";
import { SlotChecker } from "./slots.ts";
import { TurnChecker } from "./turns.ts";

/** All checkers of a service, and the reference store that they look at. */
export class DeployCheckers {
  readonly reference: ReferenceStore;
  readonly expiry: ExpiryChecker;
  readonly reports: ReportChecker;
  readonly lead: TurnChecker;
  readonly lock: TurnChecker;
  readonly jobs: ReadonlyMap<JobPlan, SlotChecker>;

  constructor(plan: DeployPlan, conditions: Conditions) {
    const { now } = conditions;
    this.reference = new ReferenceStore(() => ({ worldMs: now(), fastestMs: now() }));
    this.expiry = new ExpiryChecker(conditions);
    this.reports = new ReportChecker(conditions);
    this.lead = new TurnChecker(conditions, "nobody-leads");
    this.lock = new TurnChecker(conditions, "lock-not-given");
    this.jobs = new Map(plan.jobs.map((job) => [job, new SlotChecker(conditions, job)]));
  }

  /** A member is about to apply `entry`. Returns what is new. */
  take(entry: Entry): ReturnType<ReferenceStore["take"]> {
    const steps = this.reference.take(entry);
    for (const step of steps) {
      this.expiry.stepped(step);
      for (const job of this.jobs.values()) job.check(step.state);
    }
    return steps;
  }

  /** Call this about ten times a second. */
  check(): void {
    const { state } = this.reference;
    this.expiry.check(state);
    this.lead.check();
    this.lock.check();
    for (const job of this.jobs.values()) job.check(state);
  }

  finish(): void {
    for (const job of this.jobs.values()) job.finish();
  }
}
