import type { NodeId } from "@quorate/core";
import { hostOf } from "@quorate/runtime";
import { type Context, createContext } from "preact";

/** What the page calls the members of a group. */
export interface Naming {
  readonly noun: "node" | "host";
  readonly title: "Node" | "Host";
  readonly numberOf: (id: NodeId) => number;
  /** The short form, for a map or a legend. */
  readonly labelOf: (id: NodeId) => string;
}

/** Members are known by their ids, and the copies of a group on hosts by the ids of their hosts. */
export const namings: Readonly<Record<"nodes" | "hosts", Naming>> = {
  nodes: { noun: "node", title: "Node", numberOf: (id) => id, labelOf: (id) => `n${id}` },
  hosts: { noun: "host", title: "Host", numberOf: hostOf, labelOf: (id) => `h${hostOf(id)}` },
};

/** The naming of the group that is shown. */
export const ShownNaming: Context<Naming> = createContext(namings.nodes);
