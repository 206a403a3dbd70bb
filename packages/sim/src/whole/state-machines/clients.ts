import { at, type NodeId } from "@quorate/core";
import type { CallRecord } from "../apps/call.ts";
import type { Testbed } from "./testbed.ts";

/** A call, and how it ended. */
export type AnyCall = CallRecord<unknown, unknown>;

/** How often each computer gets a call, and how often the additional writers call together. */
const callEveryMs = 500;
const burstEveryMs = 4000;

/** How many numbers are tried in search of a write, since a workload may have none. */
const searchCountMax = 50;

/** The load on a group: a few calls a second at every computer, and bursts of writes. */
export class Clients {
  /** All calls, in order. */
  readonly calls: AnyCall[] = [];
  readonly #testbed: Testbed;
  #writers: { readonly node: NodeId; last?: AnyCall }[] = [];
  #number = 0;
  #callAtMs = 0;
  #burstAtMs = 0;

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
  }

  /** Spreads `count` writers over `nodes`, in place of the earlier ones. Each has one call at a time. */
  setWriters(count: number, nodes: readonly NodeId[]): void {
    this.#writers = Array.from({ length: count }, (_, place) => ({
      node: at(nodes, place % nodes.length),
    }));
    this.#burstAtMs = 0;
  }

  /** Makes the calls that are due. */
  act(nowMs: number): void {
    if (nowMs >= this.#callAtMs) {
      this.#callAtMs = nowMs + callEveryMs;
      for (const node of this.#testbed.world.born) this.#call(node, node);
    }
    if (nowMs < this.#burstAtMs) return;
    this.#burstAtMs = nowMs + burstEveryMs;
    for (const [place, writer] of this.#writers.entries()) {
      if (writer.last?.ending.kind === "pending") continue;
      this.#skipReads();
      writer.last = this.#call(100 + place, writer.node);
    }
  }

  #skipReads(): void {
    const last = this.#number + searchCountMax;
    while (this.#number < last && this.#testbed.callOf(this.#number + 1).kind === "read") {
      this.#number += 1;
    }
  }

  #call(client: number, node: NodeId): AnyCall {
    const call = this.#testbed.call({
      client,
      node,
      number: ++this.#number,
      timeoutMs: 0,
      abortMs: 0,
    });
    this.calls.push(call);
    return call;
  }
}
