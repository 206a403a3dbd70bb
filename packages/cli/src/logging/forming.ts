import { presentationOf, RaftError } from "@quorate/core";
import type { FormingEvent } from "@quorate/runtime";
import type { Logger } from "pino";

/** What to say of the events that are no cause for concern. */
const usual: Partial<Record<FormingEvent["kind"], string>> = {
  continued:
    "this instance continues its group from the logs on this machine, and no write is lost",
  joined: "this instance has joined its group, and caught up",
  removed: "the group had removed this instance: it joins again, under another id",
  left: "this instance has left: the group no longer counts on it",
};

/** Logs what happens to an instance, and what it waits for, in the same way as the events of a replica. */
export function formingLogger(log: Logger): {
  onForming(event: FormingEvent): void;
  onError(error: Error): void;
} {
  // The warning of an event comes just before the event.
  const warnings = new WeakMap<object, RaftError>();
  return {
    onForming: (event) => {
      const { kind, id, ...origins } = event;
      const fields = { event: kind, node: id, ...origins };
      const warning = warnings.get(event);
      if (warning === undefined) log.info(fields, usual[kind] ?? kind);
      else if (presentationOf(warning)?.isNews === true) log.info(fields, warning.reason);
      else log.warn(fields, warning.reason);
    },
    onError: (error) => {
      const { cause } = error;
      // The warning of an event has that as its cause.
      const isOfEvent = typeof cause === "object" && cause !== null && "origin" in cause;
      if (!(error instanceof RaftError)) log.warn(error.message);
      else if (isOfEvent) warnings.set(cause, error);
      else log.warn({ event: "waiting", code: error.code }, error.reason);
    },
  };
}
