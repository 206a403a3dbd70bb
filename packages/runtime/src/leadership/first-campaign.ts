import { none } from "@quorate/core";
import type { LoopWith } from "../base/rooms.ts";
import type { CoreOf } from "../api/core.ts";

/** When a node campaigns without waiting for its first election timeout. */
export interface FirstCampaignOptions {
  /** Whether the only voter of a group campaigns at once. */
  readonly leadsAlone: boolean;
  /** Whether this node campaigns at each new connection, until it has known a leader. */
  readonly leadsFirst: boolean;
}

/** Lets a node that has just started campaign at once, if no leader is worth waiting for. */
export class FirstCampaign {
  readonly #node: CoreOf<"leadership">;
  readonly #loop: LoopWith<"wake">;
  #mayLeadAlone: boolean;
  #state: "due" | "waits" | "over";

  constructor(
    { leadsAlone, leadsFirst }: FirstCampaignOptions,
    node: CoreOf<"leadership">,
    loop: LoopWith<"wake">,
  ) {
    this.#node = node;
    this.#loop = loop;
    this.#mayLeadAlone = leadsAlone;
    this.#state = leadsFirst ? "waits" : "over";
  }

  /** Campaigns if that is due. */
  observe(): void {
    if (this.#mayLeadAlone) this.#leadIfAlone();
    if (this.#state === "over") return;
    const node = this.#node;
    if (node.leader !== none || node.role === "candidate") this.#state = "over";
    if (this.#state !== "due") return;
    node.campaign();
    // The core does not campaign before it has applied all changes of members, so the campaign may stay due.
    if (node.role !== "follower") this.#state = "waits";
  }

  /** A connection to a peer was made. */
  onConnected(): void {
    if (this.#state === "over") return;
    this.#state = "due";
    this.#loop.wake();
  }

  /** Campaigns if this is node 1 of a group that has had no election. */
  leadIfFirst(): void {
    const node = this.#node;
    if (node.id !== 1 || node.term !== none) return;
    node.campaign();
    this.#loop.wake();
  }

  #leadIfAlone(): void {
    const node = this.#node;
    const { role, voters } = node.status();
    const isAlone = role === "follower" && voters.length === 1 && voters[0] === node.id;
    if (isAlone) node.campaign();
    // The node stays a follower until it has applied the changes of members in its log, and then tries again.
    this.#mayLeadAlone = isAlone && node.role === "follower";
  }
}
