import { none } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<never, CoreOf<"leadership">>;

/**
 * Lets a node that has just started campaign without waiting for an election timeout, where no other leader is
 * to be expected. That is so for the only voter of a group (`leadsAlone`), for the one member that is meant to
 * lead first (`leadsFirst`), and for node 1 of a new group that forms itself. Raft allows a campaign at any
 * time.
 */
export class FirstCampaign {
  readonly #components: UsedComponents;
  #mayLeadAlone: boolean;
  /**
   * For `leadsFirst`: a campaign is due after each new connection, until there is a leader or this node is a
   * candidate.
   */
  #state: "due" | "waits" | "over";

  constructor(components: UsedComponents) {
    this.#components = components;
    this.#mayLeadAlone = components.options.leadsAlone;
    this.#state = components.options.leadsFirst ? "waits" : "over";
  }

  /** Campaigns if that is due. */
  observe(): void {
    if (this.#mayLeadAlone) this.#leadIfAlone();
    if (this.#state === "over") return;
    const { node } = this.#components;
    if (node.leader !== none || node.role === "candidate") this.#state = "over";
    if (this.#state !== "due") return;
    node.campaign();
    // The core does not campaign before it has applied all changes of members, so the campaign may stay due.
    if (node.role !== "follower") this.#state = "waits";
  }

  onConnected(): void {
    const { options, node, loop } = this.#components;
    // A group that forms itself begins with node 1 as its leader.
    if (options.instance !== undefined && node.id === 1 && node.term === none) {
      node.campaign();
      loop.wake();
    }
    if (this.#state === "over") return;
    this.#state = "due";
    loop.wake();
  }

  #leadIfAlone(): void {
    const { node } = this.#components;
    const { role, voters } = node.status();
    const isAlone = role === "follower" && voters.length === 1 && voters[0] === node.id;
    if (isAlone) node.campaign();
    // The node stays a follower until it has applied the changes of members in its log, and then tries again.
    this.#mayLeadAlone = isAlone && node.role === "follower";
  }
}
