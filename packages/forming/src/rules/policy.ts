import { renewalCount, times } from "./limits.ts";

/** The options from which an instance derives its policy. */
export interface PolicyOptions {
  readonly hasPool: boolean;
  readonly hasTarget: boolean;
  readonly onLoss: "auto" | "stop" | "continue";
  readonly dataDirLasts: boolean;
  readonly lossWaitMs: number;
  readonly leaveWaitMs: number;
  readonly backupIntervalMs: number;
  readonly expect: number;
  /** Whether the option `mayFound` is anything but false. */
  readonly mayFound: boolean;
}

/** How an instance deals with the loss of a majority. It is derived once, at the start. */
export interface Policy extends Omit<PolicyOptions, "hasPool" | "onLoss"> {
  /**
   * What lets the group go on without its majority: the locks of its `folders`, its backup `target`, a
   * standing `order`, or `nothing` but a person's command.
   */
  readonly kind: "folders" | "target" | "order" | "nothing";
  /** Completes the sentence "the group has no arbiter, because …", if the options rule one out. */
  readonly noArbiter: string | undefined;
  /**
   * Whether the lease in the backup target decides if the instance may acknowledge. In a local group it does
   * not.
   */
  readonly obeysTarget: boolean;
  /** Whether only a person may replace a group that has not released its claim. */
  readonly waits: boolean;
  /** How often the leader renews its claim, and how long a claim holds, in milliseconds. */
  readonly renewalMs: number;
  readonly holdMs: number;
  /** How long a leaving voter waits while it reaches no majority, in milliseconds. */
  readonly desertedMs: number;
}

/** Derives the policy of an instance. */
export function policyOf(options: PolicyOptions): Policy {
  const { hasPool, onLoss, ...given } = options;
  const { hasTarget, dataDirLasts, lossWaitMs, backupIntervalMs } = given;
  // A lease takes half of the wait. In the other half, a group whose target has failed can renew it.
  const periodOf = (ms: number): number =>
    Math.floor(Math.min(Math.max(times.renewalMin, ms), times.renewalMax));
  const periodMs = periodOf(lossWaitMs / 2 / renewalCount);
  // If a voter's log ends with it, absent voters may never have a majority again. So it waits for them.
  const desertedMs = hasPool ? times.deserted : given.leaveWaitMs;
  return {
    ...given,
    ...arbiterOf(options),
    obeysTarget: hasTarget && !hasPool,
    waits: onLoss === "stop" || (dataDirLasts && onLoss !== "continue"),
    renewalMs: Math.min(periodMs, periodOf(backupIntervalMs)),
    holdMs: renewalCount * periodMs,
    desertedMs: dataDirLasts ? 0 : desertedMs,
  };
}

function arbiterOf(options: PolicyOptions): Pick<Policy, "kind" | "noArbiter"> {
  const { hasPool, hasTarget, onLoss, dataDirLasts } = options;
  if (hasPool) return { kind: "folders", noArbiter: undefined };
  if (onLoss === "continue") return { kind: "order", noArbiter: "QUORATE_ON_LOSS is continue" };
  if (dataDirLasts) return { kind: "nothing", noArbiter: "QUORATE_DATA_DIR_LASTS is set" };
  if (!hasTarget) return { kind: "nothing", noArbiter: "it has no backup target" };
  if (onLoss === "stop") {
    return { kind: "nothing", noArbiter: "QUORATE_ON_LOSS is stop, which is the default" };
  }
  return { kind: "target", noArbiter: undefined };
}
