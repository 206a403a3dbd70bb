import type { Backups } from "./backups.ts";
import type { Folder } from "./folder.ts";
import type { Notices } from "./notices.ts";
import type { FormingSettings, InstanceOptions } from "./options.ts";
import type { Announcer } from "./announcer.ts";
import type { Replicas } from "./replicas.ts";
import type { Prober } from "./prober.ts";
import type { Policy } from "./rules/policy.ts";

/** The parts of an instance on which its steps act. */
export interface InstanceParts<Query, Reply> {
  readonly options: InstanceOptions<Query, Reply>;
  readonly settings: FormingSettings;
  readonly folder: Folder;
  readonly replicas: Replicas<Query, Reply>;
  readonly notices: Notices;
  readonly prober: Prober;
  readonly own: Announcer<Query, Reply>;
  readonly policy: Policy;
  readonly isLeaving: () => boolean;
  /** Makes the next step follow at once. */
  readonly wake: () => void;
  /** Undefined if the instance has no backup target. */
  readonly backups: Backups<Query, Reply> | undefined;
  /** Returns false once the instance is closing, after which no step may begin. */
  readonly isRunning: () => boolean;
}
