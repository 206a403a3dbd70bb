import type { NodeStatus } from "@quorate/client";

/** What is known about the node at one endpoint. */
export type NodeReport =
  | { readonly endpoint: string; readonly kind: "reached"; readonly status: NodeStatus }
  | {
      readonly endpoint: string;
      readonly kind: "unreachable";
      readonly reason: string;
      /** Whether the endpoint accepted the connection, and then did not answer in time. */
      readonly isSilent?: boolean | undefined;
      /** If it is an instance that is not ready, and gives no status: what it waits for. */
      readonly waitsFor?: string | undefined;
    };
