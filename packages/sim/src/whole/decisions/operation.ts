import type { NodeId } from "@quorate/core";

/** An operator's request to a node. If `timeoutMs` is 0, the default timeout applies. */
export type Operation =
  | {
      readonly kind: "change";
      readonly node: NodeId;
      /** The change of members, as text. See `wishIn`. */
      readonly wish: string;
      /** 1 if the configuration must still be the one that the node knows. */
      readonly ifNow: number;
      readonly timeoutMs: number;
    }
  /** If `to` is 0, leadership goes to the most up-to-date node. */
  | {
      readonly kind: "transfer";
      readonly node: NodeId;
      readonly to: NodeId;
      readonly timeoutMs: number;
    }
  | { readonly kind: "snapshot"; readonly node: NodeId; readonly timeoutMs: number };
