import type { JobTrouble } from "@quorate/coordinate";
import {
  type ErrorCode,
  hasCode,
  isError,
  pointerTo,
  presentationOf,
  punctuated,
  RaftError,
  type Section,
  shown,
} from "@quorate/core";
import { guarded } from "@quorate/runtime";
import { NodeClock } from "./clock.ts";
import { captureContext } from "./context.ts";

/** Tells the user of an error that no call can reject with; `job` if it concerns one. Never throws. */
export type Warn = (error: unknown, job?: JobTrouble) => void;

type ErrorHandler = (error: Error, job?: JobTrouble) => unknown;

/** Shows what makes no progress to a user who has not asked to hear of it. */
export function printWarning(error: unknown, job?: JobTrouble): void {
  if (presentationOf(error)?.isEcho === true) return;
  const { name, slot } = job ?? {};
  const when =
    slot === undefined ? " cannot run here for now" : `, slot ${new Date(slot).toJSON()}`;
  const about = job === undefined ? "" : ` job ${shown(name)}${when}:`;
  // oxlint-disable-next-line no-console -- what is stuck must not be silent
  console.error("%s", `quorate:${about}`, ...partsOf(error, job));
}

/** A stack is shown only if it leads to the user's code. The pointer to the manual comes last. */
function partsOf(error: unknown, job: JobTrouble | undefined): unknown[] {
  const see = `See ${pointerTo(sectionOfWarning(error, job))}`;
  if (!(error instanceof RaftError)) return [error, `\n${see}`];
  const { code, message, reason, cause } = error;
  if (presentationOf(error)?.isNews === true) return [reason];
  if (code === "state_machine_failed" && isError(cause)) return [message, cause, `\n${see}`];
  return [`${punctuated(message)} ${see}`];
}

/**
 * What the option `onError` asks for. What a handler fails to take is printed, with its failure. Throws
 * `invalid_options`.
 */
export function warnThrough(onError: ErrorHandler | undefined): Warn {
  if (onError === undefined) return printWarning;
  if (typeof onError !== "function") {
    throw new RaftError("invalid_options", "onError must be a function");
  }
  const tell = async (thrown: unknown, job?: JobTrouble): Promise<void> => {
    try {
      const error = isError(thrown) ? thrown : new Error(String(thrown), { cause: thrown });
      await (job === undefined ? onError(error) : onError(error, job));
    } catch (failure) {
      printWarning(thrown, job);
      if (failure !== thrown) printWarning(new Error("onError has failed", { cause: failure }));
    }
  };
  const context = captureContext();
  return (error, job) => void context(() => tell(error, job));
}

/** Returns what to call in place of an optional listener of the user's: see `guarded`. */
export function guardedListener<Args extends unknown[]>(
  listener: ((...args: Args) => unknown) | undefined,
  warn: Warn = printWarning,
): (...args: Args) => void {
  return guarded(new NodeClock(), listener ?? (() => {}), warn);
}

/** The codes that lead to one section whenever they are a warning. Others need `inSection`. */
const ofCodes: { readonly [Code in ErrorCode]?: Section } = {
  corrupt: "the-data-directory-is-damaged",
  disk_full: "the-disk-is-full",
  diverged: "replicas-hold-different-data",
  invalid_argument: "a-call-is-rejected",
  invalid_options: "quorate-warns-about-the-platform-or-a-variable",
  locked: "the-data-directory-is-in-use",
  log_lost: "the-data-is-gone-after-a-restart",
  permission_denied: "access-is-denied",
  quota_exceeded: "the-store-refuses-writes-because-memory-is-full",
  removed: "a-member-has-stopped",
  state_machine_failed: "a-member-has-stopped",
  stopped: "a-member-has-stopped",
  storage_failed: "a-member-has-stopped",
  unauthenticated: "access-is-denied",
  unsupported_version: "a-feature-is-refused-during-an-upgrade",
  wrong_identity: "there-are-two-groups",
};

/** The section on troubleshooting that explains a warning, if one does. */
export function sectionOfWarning(error: unknown, job?: JobTrouble): Section | undefined {
  const { section } = presentationOf(error) ?? {};
  if (section !== undefined) return section;
  if (job?.slot !== undefined) return "a-job-fails-or-hangs";
  if (job !== undefined) {
    // `schedule` reports here that its store cannot be opened.
    return hasCode(error, "invalid_options") ? "the-process-fails-at-startup" : "a-job-did-not-run";
  }
  return error instanceof RaftError ? ofCodes[error.code] : undefined;
}
