// How a warning is shown is no part of the published error, so it is kept in a hidden property.

/** The anchor of a heading in docs/guides/troubleshooting.md. Warnings print these, so they stay. */
export type Section =
  | "the-process-fails-at-startup"
  | "the-data-directory-is-in-use"
  | "an-instance-never-becomes-ready"
  | "instances-refuse-each-other"
  | "there-are-two-groups"
  | "the-data-is-gone-after-a-restart"
  | "calls-fail-because-there-is-no-leader"
  | "a-member-is-unreachable-or-falls-behind"
  | "a-witness-does-not-fit-its-group"
  | "one-member-is-slow"
  | "members-have-different-timeouts"
  | "one-more-failure-would-stop-the-group"
  | "calls-are-slow-time-out-or-are-refused-as-busy"
  | "idempotency-keys-are-refused-or-forgotten-early"
  | "a-call-is-rejected"
  | "access-is-denied"
  | "a-job-did-not-run"
  | "a-job-fails-or-hangs"
  | "a-lock-is-stuck-or-was-lost"
  | "a-watch-fails-or-a-mirror-is-out-of-date"
  | "a-rate-limiter-counts-wrongly"
  | "a-tolerance-has-no-effect"
  | "the-store-refuses-writes-because-memory-is-full"
  | "the-disk-is-full"
  | "the-disk-is-slow"
  | "the-thread-pool-is-full"
  | "backups-fail"
  | "a-certificate-is-about-to-expire"
  | "large-packets-get-lost"
  | "snapshots-or-background-tasks-keep-failing"
  | "a-member-has-stopped"
  | "the-data-directory-is-damaged"
  | "the-data-directory-was-deleted"
  | "replicas-hold-different-data"
  | "the-stores-thread-does-not-start-or-does-not-respond"
  | "a-step-of-the-schema-has-failed"
  | "a-feature-is-refused-during-an-upgrade"
  | "a-change-of-members-does-not-finish"
  | "a-host-is-down-or-its-groups-do-not-run"
  | "a-copy-on-a-host-is-damaged"
  | "an-instance-does-not-shut-down-gracefully"
  | "quorate-warns-about-the-platform-or-a-variable";

/** What those who print or log a warning need to know beyond its code and its message. */
export interface Presentation {
  /** Where the manual helps, if the code of the error does not tell. */
  readonly section?: Section | undefined;
  /** Nothing is wrong, although releases report it to `onError`. It is shown without its code. */
  readonly isNews?: boolean;
  /** Another instance prints the same for the whole group. */
  readonly isEcho?: boolean;
}

/** All copies of the library in a process use the same key. */
const key: unique symbol = Symbol.for("quorate.presentation");

/** Attaches `presentation` to `error`, and returns the error. */
export function presented<Shown extends Error>(
  error: Shown,
  presentation: Presentation | undefined,
): Shown {
  if (presentation === undefined) return error;
  return Object.defineProperty(error, key, { value: presentation, configurable: true });
}

/** Attaches the `section` that explains `error`, and returns the error. */
export function inSection<Shown extends Error>(section: Section, error: Shown): Shown {
  return presented(error, { ...presentationOf(error), section });
}

/** The path of `section`, or of the whole page. It holds below `node_modules`, and beside a clone. */
export function pointerTo(section: Section | undefined): string {
  return `quorate/docs/guides/troubleshooting.md${section === undefined ? "" : `#${section}`}`;
}

/** What `presented` has attached to `error`, if anything. */
export function presentationOf(error: unknown): Presentation | undefined {
  if (typeof error !== "object" || error === null) return undefined;
  const holder: { readonly [key]?: Presentation } = error;
  return holder[key];
}
