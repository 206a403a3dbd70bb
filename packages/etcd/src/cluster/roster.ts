import type { NodeId } from "@quorate/core";
import type { MembersView, Replica } from "@quorate/runtime";
import type { Admin, StoreMember } from "@quorate/store";
import type { EtcdFounder } from "../api/options.ts";
import { clusterIdOf, nodeIdOf } from "./ids.ts";
import { type Seat, seatOf, signOf } from "./notes.ts";

/** A member of the group, as etcd's clients see it. */
export interface Listed {
  readonly id: bigint;
  /** Empty until a member that was added has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** What the group calls it, where it reaches it, and whether it counts its vote already. */
  readonly node: NodeId;
  readonly address: string;
  readonly votes: boolean;
}

/**
 * The members of a group in etcd's terms, as far as they are applied here. The group says who is a member,
 * and the store's notes add the rest. A node without notes has the id that it has in the group.
 */
export class Roster {
  readonly clusterId: bigint;
  /** The seats that the founders have until the notes say otherwise. */
  readonly founders: ReadonlyMap<NodeId, Seat>;
  readonly #store: Pick<StoreMember, "admin">;
  readonly #replica: Replica<never, unknown>;
  /** Every answer has the id of this member, so it is looked up only when the notes have changed. */
  #own: { readonly notes: Admin["notes"]; readonly id: bigint } | undefined;

  constructor(
    store: Pick<StoreMember, "admin">,
    replica: Replica<never, unknown>,
    founders: readonly EtcdFounder[] = [],
  ) {
    this.#store = store;
    this.#replica = replica;
    this.clusterId = clusterIdOf(replica.status().clusterId);
    this.founders = new Map(
      founders.map(({ id, name, peerUrls }) => [
        nodeIdOf(id),
        { id, name, peerUrls, isVoteDue: false },
      ]),
    );
  }

  get ownId(): bigint {
    const { notes } = this.#store.admin;
    if (this.#own?.notes !== notes) this.#own = { notes, id: this.idOf(this.#replica.id) };
    return this.#own.id;
  }

  /** 0 for no node. */
  idOf(node: NodeId): bigint {
    return this.seatOf(node)?.id ?? BigInt(node);
  }

  seatOf(node: NodeId): Seat | undefined {
    return seatOf(this.#store.admin, node) ?? this.founders.get(node);
  }

  /** The members of `view`, in the order of their ids. */
  list(view: MembersView = this.#replica.members.list()): Listed[] {
    const { certificates } = this.#replica.status();
    const scheme = certificates.some(({ use }) => use === "peers") ? "https" : "http";
    const members = view.members.map(({ id: node, role, address }): Listed => {
      const seat = this.seatOf(node);
      const sign = signOf(this.#store.admin, node);
      return {
        id: seat?.id ?? BigInt(node),
        name: sign?.name ?? seat?.name ?? nameOfNode(node),
        peerUrls: seat?.peerUrls ?? (address === "" ? [] : [`${scheme}://${address}`]),
        clientUrls: sign?.clientUrls ?? [],
        isLearner: role === "learner" && seat?.isVoteDue !== true,
        node,
        address,
        votes: role !== "learner",
      };
    });
    return members.sort((one, other) => (one.id < other.id ? -1 : 1));
  }
}

/** The name of a member that was given none. */
export function nameOfNode(node: NodeId): string {
  return `node-${node}`;
}
