import type { LogIndex, NodeId } from "@quorate/core";
import type { Microseconds } from "../ports/timeline.ts";

/** A client's request to the service. `label` describes it for people, in the text of a failure. */
export type AppCall<Query> =
  | {
      readonly kind: "write";
      readonly command: Uint8Array;
      /**
       * Whether clients repeat the call even if it may have taken effect. The state machine must then
       * recognize the command.
       *
       * @default false
       */
      readonly repeats?: boolean;
      readonly label?: string;
    }
  | {
      readonly kind: "read";
      readonly query: Query;
      /**
       * See `ReadOptions.consistency`. In worlds with unreliable clocks, a `lease` read becomes a
       * linearizable one.
       *
       * @default "linearizable"
       */
      readonly consistency?: "linearizable" | "lease" | "local";
      /**
       * See `ReadOptions.stalenessMsMax`. In worlds with unreliable clocks, there is no bound.
       *
       * @default no bound
       */
      readonly stalenessMsMax?: number;
      /**
       * Whether the read must see everything that its client was told before; see `ReadOptions.atLeast`.
       *
       * @default false
       */
      readonly seesOwn?: boolean;
      readonly label?: string;
    };

/** How a call ended, as its client was told. */
export type CallEnding<Answer> =
  | { readonly kind: "pending" }
  | { readonly kind: "applied"; readonly index: LogIndex; readonly result: Uint8Array }
  | { readonly kind: "answered"; readonly index: LogIndex; readonly answer: Answer }
  /** The call had no effect and will have none. */
  | { readonly kind: "failed"; readonly code: string }
  /** The call may have taken effect, or may still do so. */
  | { readonly kind: "unknown"; readonly code: string };

/** One call by a client. */
export interface CallRecord<Query, Answer> {
  readonly client: number;
  readonly node: NodeId;
  /** The number that determines the request: calls with the same number make the same request. */
  readonly number: number;
  readonly call: AppCall<Query>;
  /** The order of the call and of its end, in a common count of all calls and ends. */
  readonly order: number;
  endOrder: number | undefined;
  /** The times of the call and of its end, by the world's clock. */
  readonly at: Microseconds;
  endAt: Microseconds | undefined;
  /** The index that the call must see at least: what its client was told before, if it asked for that. */
  readonly atLeast: LogIndex;
  ending: CallEnding<Answer>;
}
