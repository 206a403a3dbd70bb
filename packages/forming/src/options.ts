import { isSafe, type RaftError, shown } from "@quorate/core";
import {
  type FormingEvent,
  type FormingOptions,
  type FormingStatus,
  type InnerCompanion,
  refuse,
  registryOf,
  type ReplicaOptions,
  validateWithoutNetwork,
  within,
} from "@quorate/runtime";
import type { BackupTarget } from "./backup/target.ts";
import type { Endpoint, FolderPool } from "./ports.ts";
import { instanceCountMax, times } from "./rules/limits.ts";
import { type Policy, policyOf } from "./rules/policy.ts";

/** The options that all replicas of an instance share. The instance supplies the id, peers and network. */
export type SharedOptions<Query, Answer> = Omit<
  ReplicaOptions<Query, Answer>,
  "id" | "voters" | "join" | "address" | "addresses" | "network"
>;

/** The options of `Instance`. */
export interface InstanceOptions<Query, Answer>
  extends SharedOptions<Query, Answer>, FormingOptions {
  readonly companion?: InnerCompanion<Query, Answer> | undefined;
  /** Where the instance listens and asks its questions. The instance opens and closes the endpoint. */
  readonly endpoint: Endpoint;
  /** What people call this instance, as `host:pid`. */
  readonly processName?: string | undefined;
  /** The names by which the service is discovered. They keep it apart from others of its cluster id. */
  readonly names?: readonly string[] | undefined;
  /** Whether the platform starts replacements for the instances that it evicts, and discovery finds them. */
  readonly expectsReplacements?: boolean | undefined;
  /** Where the group keeps its backups, if anywhere. */
  readonly backupTarget?: BackupTarget | undefined;
  /** A text that changes if the instance is given another `backupTarget`. */
  readonly backupSetting?: string | undefined;
  /** The pool that `disk` is from, if all instances take their folders from one place. */
  readonly pool?: FolderPool | undefined;
  /** What the user gave as `mayFound`, if that option has been wrapped in a check of the pool. */
  readonly givenMayFound?: FormingOptions["mayFound"];
  /** Receives the warnings about long waits, and about events that may have lost data. It must not throw. */
  readonly warn: (error: RaftError) => void;
  /** Gives the texts of the status and of a plan other words, for a reader whom they do not fit. */
  readonly reword?: ((text: string) => string) | undefined;
  /** Called as the last step when the instance ends, for whatever reason. It must not reject. */
  readonly onEnded?: (() => Promise<void>) | undefined;
}

/** The missing voters may return with writes that nobody else has, so only the user may give those up. */
const onLossDefault = "stop";

/** `FormingOptions` with the defaults filled in. */
export interface FormingSettings {
  readonly policy: Policy;
  readonly mayFound: NonNullable<FormingOptions["mayFound"]>;
  readonly zone: string;
  readonly host: string;
  readonly onLoss: "auto" | "stop" | "continue";
  readonly onForming: (event: FormingEvent) => void;
}

/**
 * Returns the format of the state, and the newest that this version reads. Both are 0 if it has no formats.
 */
export function formatsOf<Query, Answer>({
  companion,
  stateMachine,
}: InstanceOptions<Query, Answer>): { readonly used: number; readonly newest: number } {
  const { format: used = 0, formatNewest: newest = 0 } = registryOf(stateMachine) ?? {};
  return companion?.format?.() ?? { used, newest };
}

/** Returns the settings that decide what a loss costs, for the status. */
export function recoveryOf(
  { policy, mayFound, onLoss }: FormingSettings,
  givenMayFound: FormingOptions["mayFound"] = mayFound,
): FormingStatus["recovery"] {
  return {
    isLocal: policy.kind === "folders",
    dataDirLasts: policy.dataDirLasts,
    lossWaitMs: Math.ceil(policy.lossWaitMs),
    mayFound: givenMayFound === true,
    hasBackupTarget: policy.hasTarget,
    onLoss,
  };
}

/** Fills in the defaults. Throws `invalid_options`, also for what the replica would refuse later. */
export function validateInstanceOptions<Query, Answer>(
  options: InstanceOptions<Query, Answer>,
): FormingSettings {
  const { expect = 3, mayFound = true, zone = "", host = "", dataDirLasts = false } = options;
  const { lossWaitMs = 60_000, leaveWaitMs = times.leave, onForming = () => {} } = options;
  // Processes that share their folders have no instance elsewhere that could return with later writes.
  const { onLoss = options.pool === undefined ? onLossDefault : "auto" } = options;
  if (!isSafe(expect) || expect < 1 || expect > instanceCountMax / 2) {
    refuse(`expect must be an integer from 1 to ${instanceCountMax / 2}: got ${shown(expect)}`);
  }
  if (typeof mayFound !== "boolean" && typeof mayFound !== "function") {
    refuse(`mayFound must be true, false or a function: got ${shown(mayFound)}`);
  }
  for (const [name, text] of Object.entries({ zone, host })) {
    if (typeof text === "string" && text.length <= 255) continue;
    refuse(`${name} must be a text of at most 255 characters: got ${shown(text)}`);
  }
  if (typeof dataDirLasts !== "boolean") {
    refuse(`dataDirLasts must be true or false: got ${shown(dataDirLasts)}`);
  }
  if (onLoss !== "auto" && onLoss !== "stop" && onLoss !== "continue") {
    refuse(`onLoss must be "stop", "auto" or "continue": got ${shown(onLoss)}`);
  }
  if (typeof onForming !== "function") {
    refuse(`onForming must be a function: got ${shown(onForming)}`);
  }
  within(5000, 2 ** 31, "lossWaitMs", lossWaitMs);
  within(1000, 2 ** 31, "leaveWaitMs", leaveWaitMs);
  within(1000, 2 ** 31, "backupIntervalMs", options.backupIntervalMs ?? 1000);
  if (options.stateMachine.snapshots?.kind !== "memory") {
    refuse(
      "a group that forms itself needs a stateMachine with snapshots of the kind memory, since new " +
        "instances get the state from those: add them, or use replicated",
    );
  }
  validateWithoutNetwork({ ...options, id: 1, voters: [1] });
  const policy = policyOf({
    hasPool: options.pool !== undefined,
    hasTarget: options.backupTarget !== undefined,
    backupIntervalMs: options.backupIntervalMs ?? times.backup,
    mayFound: mayFound !== false,
    ...{ onLoss, dataDirLasts, lossWaitMs, leaveWaitMs, expect },
  });
  return { policy, mayFound, zone, host, onLoss, onForming };
}
