import { membersOf, type NodeId, type Ticks } from "@quorate/core";
import type { Call } from "@quorate/wire";
import type { LibraryCompanion } from "../api/companion.ts";
import type { CoreOf } from "../api/core.ts";
import type { WitnessTrouble } from "../api/status.ts";
import type { BaseOptions, ReplicaBase } from "../base/resources.ts";
import type { CallParts } from "../calls/parts.ts";
import type { PeerCalls } from "../calls/peers.ts";
import type { Members } from "../members/members.ts";
import type { NetworkParts } from "../network/parts.ts";
import type { SnapshotParts } from "../snapshots/parts.ts";
import type { StateParts } from "../state/parts.ts";
import { WitnessKeeper } from "./keeper.ts";
import { encodeRoom } from "./messages.ts";
import { Witness } from "./witness.ts";

type Base = ReplicaBase<CoreOf<"witness">>;

interface Earlier {
  readonly network: NetworkParts;
  readonly state: StateParts;
  readonly snapshots: SnapshotParts;
  readonly peers: PeerCalls;
  readonly calls: CallParts;
  readonly members: Members;
}

/** What a replica does for witnesses. In a group without any, both parts stay undefined. */
export class WitnessParts {
  /** Present if this replica is a witness. */
  readonly own: Witness | undefined;
  readonly #base: Base;
  readonly #earlier: Earlier;
  #keeper: WitnessKeeper | undefined;

  constructor(base: Base, earlier: Earlier) {
    this.#base = base;
    this.#earlier = earlier;
    this.own = base.options.isWitness === true ? newWitness(base, earlier) : undefined;
  }

  /** Present while this replica has state, and leads a group with a witness. */
  get keeper(): WitnessKeeper | undefined {
    const { node } = this.#base;
    const { members } = this.#earlier;
    if (node.role !== "leader" || this.own !== undefined) return (this.#keeper = undefined);
    if (this.#keeper?.term === node.term) return this.#keeper;
    const hasWitness =
      members.mayHaveWitness && membersOf(node.confState).some((id) => members.isWitness(id));
    return (this.#keeper = hasWitness ? newKeeper(this.#base, this.#earlier) : undefined);
  }

  /** See `WitnessKeeper.trouble`. Reading the status creates no keeper, which would send questions. */
  get trouble(): WitnessTrouble | undefined {
    const { role, term } = this.#base.node;
    return role === "leader" && this.#keeper?.term === term ? this.#keeper.trouble : undefined;
  }

  isWitness(id: NodeId): boolean {
    return this.#earlier.members.isWitness(id);
  }

  onTicks(count: Ticks): void {
    this.own?.onTicks(count);
    this.keeper?.onTicks(count);
  }

  /** A leader has called `askWitness`. A member with state only shows that it knows the method. */
  onCall(from: NodeId, call: Call): void {
    if (this.own !== undefined) this.own.onCall(from, call);
    else this.#earlier.peers.deps.requests.answer(from, call.requestId, encodeRoom(undefined));
  }
}

function newWitness({ options, node, log, loop }: Base, { snapshots, peers }: Earlier): Witness {
  return new Witness(options, {
    node,
    isDiskFull: loop.isDiskFull,
    compact: () => snapshots.snapshotter.compact(),
    freeSpace: () => snapshots.snapshotter.freeSpace("all"),
    logBytes: () => log.bytes,
    requests: peers.deps.requests,
    resume: loop.resume,
  });
}

function newKeeper({ options, node }: Base, earlier: Earlier): WitnessKeeper {
  const { clock, tickMs, electionTimeoutTicks } = options;
  const { network, state, snapshots, peers, calls, members } = earlier;
  return new WitnessKeeper({
    node,
    clock,
    electionTimeoutTicks,
    refusal: refusalOf(options),
    requests: peers.deps.requests,
    isWitness: (id) => members.isWitness(id),
    isConnected: (id) => network.contacts.isConnected(id),
    isHeard: (id) => network.contacts.silentMs(id) < tickMs * electionTimeoutTicks,
    committedBytesAfter: (index) => snapshots.snapshotter.bytesAfter(index) + state.backlog.bytes,
    appendedBytes: () => calls.proposals.appendedBytes,
    onAnswered: () => calls.proposals.retry(),
  });
}

/** Why the group of a replica with `options` takes no witness. A host speaks to no plain replica at all. */
function refusalOf(options: BaseOptions): string | undefined {
  const companion: LibraryCompanion<unknown, unknown> | undefined = options.companion;
  if (options.instance === undefined) return companion?.witnessRefusal;
  return "a group that forms itself has its backup target as an arbiter instead";
}
