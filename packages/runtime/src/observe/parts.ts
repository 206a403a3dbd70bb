import type { ReplicaBase } from "../base/resources.ts";
import type { CallParts } from "../calls/parts.ts";
import type { PeerCalls } from "../calls/peers.ts";
import type { LeadershipParts } from "../leadership/parts.ts";
import type { Members } from "../members/members.ts";
import type { NetworkParts } from "../network/parts.ts";
import type { StateParts } from "../state/parts.ts";
import { BottleneckMonitor } from "./bottleneck.ts";
import { Observer } from "./observer.ts";

interface Earlier {
  readonly network: NetworkParts;
  readonly state: StateParts;
  readonly peers: PeerCalls;
  readonly calls: CallParts;
  readonly members: Members;
  readonly leadership: LeadershipParts;
}

/** Creates the part that watches all rooms, so that the replica's behaviour can be explained. */
export function newObserver({ options, node }: ReplicaBase, earlier: Earlier): Observer {
  const { clock, network } = options;
  const { state, members, leadership } = earlier;
  const { survey, ownReport } = earlier.peers;
  const { admission, reads } = earlier.calls;
  return new Observer(options, {
    node,
    clock,
    network,
    contacts: earlier.network.contacts,
    bottlenecks: new BottleneckMonitor({ node, clock, admission, survey, ownReport }),
    leadership: leadership.own,
    state,
    admission,
    reads,
    members,
  });
}
