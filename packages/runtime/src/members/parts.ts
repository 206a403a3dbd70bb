import { isDiskFull, type NodeId, type RaftError } from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import { encodeMembers } from "@quorate/wire";
import type { CoreOf } from "../api/core.ts";
import type { Entries, ReplicaBase } from "../base/resources.ts";
import { methods } from "../calls/calls.ts";
import type { CallParts } from "../calls/parts.ts";
import type { PeerCalls } from "../calls/peers.ts";
import type { NetworkParts } from "../network/parts.ts";
import type { SnapshotParts } from "../snapshots/parts.ts";
import type { CommandGate } from "../versions/gate.ts";
import { Bootstrap, replaceStart } from "./bootstrap.ts";
import { Members } from "./members.ts";
import type { WitnessRules } from "./operation.ts";
import { foldMembership, type Membership } from "./table.ts";

type Base = ReplicaBase<CoreOf<"members">>;

interface Earlier {
  readonly network: NetworkParts;
  readonly snapshots: SnapshotParts;
  readonly peers: PeerCalls;
  readonly calls: CallParts;
  readonly gate: CommandGate | undefined;
}

/** What changes of members need of the room for witnesses, which is built later. */
interface WitnessHooks {
  readonly own: { refusal(): RaftError } | undefined;
  readonly keeper: WitnessRules | undefined;
}

/** The parts that follow the members of the group, and change them. */
export interface MemberParts {
  readonly members: Members;
  /** Records the founders before this node promises anything. */
  readonly bootstrap: Bootstrap;
}

/** Creates the `MemberParts`. `membership` is that of the applied index. */
export function newMemberParts(
  base: Base,
  earlier: Earlier,
  membership: Membership,
  read: Entries,
  witnesses: () => WitnessHooks,
): MemberParts {
  const members = newMembers(base, earlier, membership, read, witnesses);
  earlier.peers.calls.define(methods.changeMembers, (payload, _, reply, extend) => {
    base.loop.stir();
    const refusal = witnesses().own?.refusal();
    if (refusal !== undefined) throw refusal;
    return members.perform(payload, reply, extend);
  });
  return { members, bootstrap: newBootstrap(base, earlier.network, members) };
}

/**
 * Returns an error if the learner `id` must not become a voter, "wait" if that is not known yet,
 * and undefined if it may become one.
 */
export function checkVoter({ gate, peers }: Earlier, id: NodeId): RaftError | "wait" | undefined {
  return gate?.checkVoter(id) ?? peers.companions[0].checkVoter(id);
}

function newMembers(
  base: Base,
  earlier: Earlier,
  membership: Membership,
  read: Entries,
  witnesses: () => WitnessHooks,
): Members {
  const { options, node, log, loop, events } = base;
  const { id, clock, random, network, tickMs, electionTimeoutTicks, address } = options;
  const { snapshots, peers, calls } = earlier;
  const { contacts } = earlier.network;
  const self = { id, address, incarnation: log.incarnation };
  const { appliedIndex, commitIndex } = node;
  const committed = foldMembership(membership, appliedIndex, read, commitIndex);
  return new Members({ membership, committed }, self, {
    node,
    clock,
    random,
    electionTimeoutMs: tickMs * electionTimeoutTicks,
    forgetsRemoved: options.instance !== undefined,
    isConnected: (peer) => contacts.isConnected(peer),
    deliveredIndex: (peer) => snapshots.sender.deliveredIndex(peer),
    seemsRunning: (peer) => contacts.seemsRunning(peer),
    isAway: (peer) => options.liveness?.isAway(peer) === true,
    survey: peers.survey,
    checkVoter: (peer) => checkVoter(earlier, peer),
    witnessRules: () => witnesses().keeper,
    refusal: () => calls.admission.refusal(),
    wake: loop.wake,
    onChanged: ({ confState, table }, addressed, gone) => {
      network.setPeers(addressed);
      network.setRemoved(gone);
      for (const peer of table.removed) {
        snapshots.sender.forget(peer);
        peers.forget(peer);
      }
      const { confIndex: index } = node;
      contacts.onMembers(confState);
      events.emit({ kind: "members-changed", index, confState });
    },
    onOrigin: (origin) => network.setOrigin?.(origin),
    onRecorded: () => {
      calls.proposals.retry();
      loop.wake();
    },
  });
}

function newBootstrap(
  { node, store, loop, background }: Base,
  { frameSender }: NetworkParts,
  members: Members,
): Bootstrap {
  const start = store.newest;
  /**
   * Whether the first snapshot is still the latest word on the members: neither the log nor a
   * later snapshot has changed them.
   */
  const isAtStart = (): boolean =>
    node.confIndex === start?.snapshot.index && store.newest?.snapshot.index === node.confIndex;
  return new Bootstrap(members.isFirst, {
    write: async () => {
      if (!isAtStart()) return;
      const founders = members.founders();
      await replaceStart(store, encodeMembers(founders));
      background.task("record-founders").clear();
      loop.resume(() => {
        if (isAtStart()) members.onFounded(founders);
      });
    },
    send: (messages) => {
      frameSender.add(messages);
      loop.send();
    },
    onFailed: (error) => {
      if (isPassingDiskError(error)) background.task("record-founders").fail(error);
      else if (!isDiskFull(error)) loop.onStorageFailed(error);
    },
    resume: loop.resume,
  });
}
