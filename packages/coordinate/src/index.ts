// What other packages of this repository use. What users may import is in packages/app/src/index.ts.
export type { Store } from "./facade/store.ts";
export { type Oversight, oversightOn } from "./facade/oversight.ts";
export { storeOn } from "./facade/view.ts";
export type {
  Job,
  JobAttempt,
  JobOptions,
  JobRun,
  JobStatus,
  JobTrouble,
  JobWork,
} from "./jobs/job.ts";
export { type JobFindingCode, jobFindingCodes, jobFindingTexts } from "./jobs/findings.ts";
export { JobControls } from "./jobs/controls.ts";
export { jobsPrefix } from "./jobs/records.ts";
export { JobReader } from "./jobs/status.ts";
export { jobSettingsOf } from "./jobs/settings.ts";
export type {
  JoinOptions,
  LeadOptions,
  Lock,
  LockOptions,
  Participant,
  Participants,
  Presence,
  Tenure,
} from "./locks/coordination.ts";
export type {
  LeaseStatus,
  LockPlace,
  LockStatus,
  PresenceStatus,
  PresentMember,
  StatusPage,
  StatusPageOptions,
} from "./locks/status.ts";
export { type CronField, cronFields, partsOf, runsOnEither } from "./jobs/expression.ts";
export { zoneRemedy } from "./jobs/zones.ts";
export { holdersText } from "./locks/places.ts";
export { warnOfUnscheduledJobs } from "./jobs/unscheduled.ts";
