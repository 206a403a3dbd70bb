// This file creates the parts of `members/`, and connects them to the other parts.
import { isDiskFull, type NodeId, type RaftError } from "@quorate/core";
import { encodeMembers } from "@quorate/wire";
import { failureOf } from "../api/failure.ts";
import type { Forwarding } from "../calls/forwarding.ts";
import type { Proposals } from "../calls/proposals.ts";
import { Bootstrap, replaceStart } from "../members/bootstrap.ts";
import { Members } from "../members/members.ts";
import { foldMembership } from "../members/table.ts";
import type { Outbox } from "../network/outbox.ts";
import type { Events } from "../observe/events.ts";
import type { Observer } from "../observe/observer.ts";
import type { SnapshotSender } from "../snapshots/sender.ts";
import type { Entries } from "./opened.ts";
import type { Admission } from "../admission/admission.ts";
import type { StateParts } from "./state-parts.ts";
import type { Wiring } from "./wiring.ts";

interface Neighbours {
  readonly events: Events;
  readonly forwarding: Forwarding;
  readonly members: Members;
  readonly observer: Observer;
  readonly outbox: Outbox;
  readonly proposals: Proposals;
  readonly sender: SnapshotSender;
  readonly state: StateParts;
  readonly admission: Pick<Admission<never>, "refusal">;
  checkVoter(id: NodeId): RaftError | "wait" | undefined;
}

/** Creates the part that follows the members, and changes them. */
export function newMembers<Query, Answer>(
  { options, opened, loop, parts }: Wiring<Query, Answer, Neighbours>,
  read: Entries,
): Members {
  const { id, clock, random, network, tickMs, electionTimeoutTicks, address } = options;
  const { node, membership, log } = opened;
  const self = { id, address, incarnation: log.incarnation };
  const { appliedIndex, commitIndex } = node;
  const committed = foldMembership(membership, appliedIndex, read, commitIndex);
  return new Members({ membership, committed }, self, {
    node,
    clock,
    random,
    electionTimeoutMs: tickMs * electionTimeoutTicks,
    forgetsRemoved: options.instance !== undefined,
    isConnected: (peer) => parts.observer.contacts.isConnected(peer),
    deliveredIndex: (peer) => parts.sender.deliveredIndex(peer),
    seemsRunning: (peer) => parts.observer.contacts.seemsRunning(peer),
    isAway: (peer) => options.liveness?.isAway(peer) === true,
    survey: parts.state.survey,
    checkVoter: (peer) => parts.checkVoter(peer),
    refusal: () => parts.admission.refusal(),
    wake: () => loop.wake(),
    onChanged: ({ confState, table }, peers, gone) => {
      network.setPeers(peers);
      network.setRemoved(gone);
      for (const peer of table.removed) {
        parts.sender.forget(peer);
        parts.forwarding.forget(peer);
        parts.state.survey.forget(peer);
      }
      const { confIndex: index } = node;
      parts.observer.contacts.onMembers(confState);
      parts.events.emit({ kind: "members-changed", index, confState });
    },
    onOrigin: (origin) => network.setOrigin?.(origin),
    onRecorded: () => {
      parts.proposals.retry();
      loop.wake();
    },
  });
}

/** Creates the part that records the founders before this node promises anything. */
export function newBootstrap<Query, Answer>({
  opened,
  loop,
  parts,
}: Wiring<Query, Answer, Neighbours>): Bootstrap {
  const { node, store } = opened;
  const start = store.newest;
  /**
   * Whether the first snapshot is still the latest word on the members: neither the log nor a
   * later snapshot has changed them.
   */
  const isAtStart = (): boolean =>
    node.confIndex === start?.snapshot.index && store.newest?.snapshot.index === node.confIndex;
  return new Bootstrap(parts.members.isFirst, {
    write: async () => {
      if (!isAtStart()) return;
      const founders = parts.members.founders();
      await replaceStart(store, encodeMembers(founders));
      loop.resume(() => {
        if (isAtStart()) parts.members.onFounded(founders);
      });
    },
    send: (messages) => {
      parts.outbox.add(messages);
      loop.send();
    },
    onFailed: (error) => {
      if (!isDiskFull(error)) loop.fail(failureOf("storage_failed", error));
    },
    resume: (work) => loop.resume(work),
  });
}
