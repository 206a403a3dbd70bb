import { none, RaftError } from "@quorate/core";
import {
  type AlertOptions,
  Alerts,
  type LeadershipEnd,
  type Mended,
  type Missing,
  type ReplicaEvent,
  type ToldEvent,
} from "@quorate/runtime";
import type { Logger } from "pino";

/** The reasons for which a node stops leading because somebody wanted it to. */
const planned: ReadonlySet<LeadershipEnd> = new Set(["transferred", "shutting-down", "asked"]);

/** Only the latest refusals are remembered, since strangers can use any number of ids. */
const refusalAlerts: AlertOptions = { keyCountMax: 1024, whenFull: "forget-idlest" };

/**
 * A listener that logs what happens to a replica: one line per election and per change of leader, none per
 * entry. Events that a misconfigured peer causes again and again are logged once. Every line has the kind of
 * its event in `event`; `docs/guides/monitor.md` lists them. Events and fields that were released never change.
 */
export function replicaLogger(replicaLog: Logger): (event: ToldEvent) => void {
  const refused = new Alerts(refusalAlerts);
  let isStopping = false;
  return (event) => {
    const log = replicaLog.child({ event: event.kind });
    switch (event.kind) {
      case "leader-changed": {
        const { leader, term } = event;
        if (leader !== none) log.info({ leader, term }, `node ${leader} leads`);
        else if (!isStopping) log.warn({ term }, "no leader");
        isStopping = false;
        return;
      }
      case "role-changed":
        // A leader that stops reports next that it knows no leader, which is no reason to warn.
        isStopping = event.reason === "shutting-down";
        logRole(log, event);
        return;
      case "peer-connected":
        log.info({ peer: event.peer }, "peer connected");
        return;
      case "peer-disconnected":
        log.info({ peer: event.peer, reason: event.reason }, "peer disconnected");
        return;
      case "message-refused": {
        const { peer, error } = event;
        const kind = `${peer} ${error instanceof RaftError ? error.code : error.name}`;
        const level = refused.note(kind) ? "warn" : "debug";
        log[level]({ peer, reason: error.message }, "message refused");
        return;
      }
      case "members-changed": {
        const { index, confState } = event;
        const { voters, votersOutgoing, learners } = confState;
        log.info({ index, voters, votersOutgoing, learners }, "members changed");
        return;
      }
      case "snapshot-taken":
      case "snapshot-failed":
      case "snapshot-sent":
      case "snapshot-given-up":
      case "snapshot-received":
      case "snapshot-restored":
        logSnapshot(log, event);
        return;
      case "diverged": {
        const { index, term, digests, wrong } = event;
        log.error({ index, term, digests, wrong }, "the states of the nodes differ");
        return;
      }
      case "removed":
        log.fatal({ by: event.by }, "the group has removed this node");
        return;
      case "disk-full":
        log.error("the disk is full: writes are refused until there is room");
        return;
      case "disk-recovered":
        log.info("the disk has room again");
        return;
      case "failed":
        log.fatal({ err: event.error }, "the replica failed");
    }
  };
}

/**
 * Logs what a replica reports about a damaged log before it starts, in the same way as events. `place` is a
 * file and a byte offset. `first` and `last` are the entries that are asked for, or that the member `by` sent.
 */
export function repairLogger(log: Logger): {
  onMissing(missing: Missing): void;
  onMended(mended: Mended): void;
} {
  return {
    onMissing: ({ place, first, last }) => {
      log.warn(
        { event: "log-damaged", place, first, last },
        "entries of the log are damaged: requesting them from the other members",
      );
    },
    onMended: ({ place, lent }) => {
      const { by, first, last } = lent ?? {};
      log.warn(
        { event: "log-mended", place, by, first, last },
        "a part of the log was damaged and has been repaired: do not trust this disk any longer",
      );
    },
  };
}

function logRole(
  log: Logger,
  { role, term, reason, handover }: Extract<ToldEvent, { readonly kind: "role-changed" }>,
): void {
  const level = reason !== undefined && planned.has(reason) ? "info" : "warn";
  const fields = { term, reason, handover: handover?.reason, to: handover?.to };
  if (reason !== undefined) log[level](fields, "no longer the leader");
  else if (role === "candidate") log.info({ term }, "election started");
  else log.debug({ role, term }, `became ${role}`);
}

type SnapshotEvent = Extract<ReplicaEvent, { readonly kind: `snapshot-${string}` }>;

function logSnapshot(log: Logger, event: SnapshotEvent): void {
  switch (event.kind) {
    case "snapshot-taken":
      log.info({ index: event.index, bytes: event.bytes, ms: event.ms }, "snapshot taken");
      return;
    case "snapshot-failed":
      log.error({ reason: event.error.message }, "snapshot failed");
      return;
    case "snapshot-sent":
      log.info({ peer: event.peer, index: event.index, ms: event.ms }, "snapshot sent");
      return;
    case "snapshot-given-up":
      log.warn({ peer: event.peer, reason: event.error.message }, "snapshot abandoned");
      return;
    case "snapshot-received": {
      const { peer, index, bytes, ms } = event;
      log.info({ peer, index, bytes, ms }, "snapshot received");
      return;
    }
    case "snapshot-restored":
      log.info({ index: event.index, ms: event.ms }, "snapshot restored");
  }
}
