import { inSection, presentationOf, presented, RaftError, type Section } from "@quorate/core";
import {
  type AlertOptions,
  Alerts,
  type Clock,
  type FormingEvent,
  type FormingStatus,
  shortOrigin,
} from "@quorate/runtime";
import { foundingWarning, type Past } from "./rules/founding-warning.ts";
import { times } from "./rules/limits.ts";
import type { Wait } from "./rules/view.ts";

/** A cause is warned of again only after it has been gone for a minute. */
const waitAlerts: AlertOptions = {
  isPolled: true,
  gapMsMax: times.step,
  pendingClearsAfterMs: 2000,
  clearsAfterMs: 60_000,
};

/** What an instance knows about an event beyond the event's own fields. */
interface Circumstances {
  /** Whether the event needs no warning. */
  readonly isHarmless?: boolean;
  readonly past?: Past;
  /** Whether the other group is one with which this one never merges. */
  readonly isStranger?: boolean;
  /** Why a log that was continued from a pool may lack acknowledged writes. */
  readonly doubt?: string | undefined;
}

/** Warns the user when an instance waits for too long, and emits and counts the events of the instance. */
export class Notices {
  eventCounts: FormingStatus["eventCounts"] = {
    founded: 0,
    joined: 0,
    removed: 0,
    met: 0,
    yielded: 0,
    continued: 0,
    left: 0,
  };
  readonly #warn: (error: RaftError) => void;
  readonly #onForming: (event: FormingEvent) => void;
  readonly #alerts: Alerts;
  #wait: Wait | undefined;
  #pairs: readonly string[] = [];

  constructor(
    clock: Clock,
    warn: (error: RaftError) => void,
    onForming: (event: FormingEvent) => void,
  ) {
    this.#alerts = new Alerts(waitAlerts, clock);
    this.#warn = warn;
    this.#onForming = onForming;
  }

  get waitsFor(): string | undefined {
    return this.#wait?.reason;
  }

  /** Records what the instance waits for now, if anything. Call this after every step. */
  onWait(wait: Wait | undefined): void {
    this.#wait = wait;
    if (wait !== undefined && this.#alerts.note(wait.cause, { afterMs: wait.usualMs })) {
      this.#warn(inSection(sectionOfWait(wait), new RaftError(wait.code, wait.reason)));
    }
    this.#alerts.sweep();
  }

  /**
   * Emits `event`, with its warning if it has one. The meeting of two groups is emitted only once,
   * whichever of them the instance belongs to by then.
   */
  emit(event: FormingEvent, { isHarmless = false, ...circumstances }: Circumstances = {}): void {
    if ("other" in event) {
      const pair = [event.origin, event.other].toSorted().join();
      if (event.kind === "met" && this.#pairs.includes(pair)) return;
      this.#pairs = [...this.#pairs.slice(-8), pair];
    }
    if (event.kind === "continued" || event.kind === "yielded") {
      // The waits so far concerned the group that the instance gives up.
      this.#alerts.clearPending();
    }
    this.eventCounts = { ...this.eventCounts, [event.kind]: this.eventCounts[event.kind] + 1 };
    const warning = warningOf(event, circumstances);
    if (warning !== undefined && !isHarmless) {
      const error = new RaftError(warning.code, warning.reason, { cause: event });
      this.#warn(presented(error, presentationOf(warning)));
    }
    this.#onForming(event);
  }
}

/** The causes of a wait that mean that a group exists, and serves no calls. */
const leaderlessCauses = [
  "no-majority",
  "beside",
  "better",
  "electing",
  "leaderless",
  "suspended",
  "paused",
  "claim",
  "operator",
];

function sectionOfWait({ cause, code }: Wait): Section {
  if (cause.startsWith("backup ")) return "backups-fail";
  if (cause.startsWith("stranger ") || cause === "refusing") return "instances-refuse-each-other";
  if (leaderlessCauses.includes(cause)) return "calls-fail-because-there-is-no-leader";
  if (code === "unsupported_version") return "a-feature-is-refused-during-an-upgrade";
  return "an-instance-never-becomes-ready";
}

const merge =
  "Once both have a leader, the instances of one group join the other, and lose what only their group " +
  "has stored";
const stayApart =
  "Each has had a backup target of its own, so both keep their data. Separate their discovery, or stop " +
  "the instances of one group and empty their data directories";

/** Returns the warning that goes with `event`, if there is one. */
function warningOf(
  event: FormingEvent,
  { past = "unknown", doubt, isStranger = false }: Circumstances,
): RaftError | undefined {
  const own = shortOrigin(event.origin);
  const other = "other" in event ? shortOrigin(event.other) : "";
  switch (event.kind) {
    case "founded":
      return foundingWarning(event, past);
    case "met":
      return new RaftError(
        "wrong_identity",
        `there are two groups of this name, ${own} and ${other}: both may have run the same jobs and ` +
          `held the same locks. ${isStranger ? stayApart : merge}`,
      );
    case "yielded":
      if (event.other === event.origin) {
        return inSection(
          "there-are-two-groups",
          new RaftError(
            "log_lost",
            `another instance runs as node ${event.id} of the group ${own}, so a data directory was ` +
              "copied. This instance joins as a new member, and keeps its old log in the files " +
              "*.abandoned. Add the data directory to .dockerignore",
          ),
        );
      }
      return inSection(
        "there-are-two-groups",
        new RaftError(
          "log_lost",
          `this instance gives up the group ${own}, and joins ${other}. What was written only to ${own} is ` +
            "lost, apart from the files *.abandoned in the data directory",
        ),
      );
    case "continued":
      return new RaftError(
        "log_lost",
        `the group ${other} has lost its majority, and this instance continues it as ${own}: ` +
          (doubt === undefined
            ? risksOf(event)
            : `acknowledged writes may be lost, because ${doubt}`),
      );
    case "joined":
    case "removed":
    case "left":
      return undefined;
  }
}

function risksOf({
  outOfTouchMs,
  isProven,
}: FormingEvent & { readonly kind: "continued" }): string {
  const split = ", and if the majority still runs elsewhere, there are two groups now";
  return `${doubtedWrites(outOfTouchMs)} may be lost${isProven === true ? "" : split}`;
}

function doubtedWrites(outOfTouchMs: number | undefined): string {
  if (outOfTouchMs === undefined) return "the last writes";
  return `the writes of about the last ${Math.ceil(outOfTouchMs / 1000)} s, in which it had no leader,`;
}
