import { type NodeId, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { methods } from "../calls/calls.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import { encodeHealth, rateTestBytes } from "./messages.ts";

/**
 * The least time between two tests of one link, and the longest that one may take, in milliseconds. The value
 * is empirical.
 */
const pauseMs = 10_000;

interface Link {
  /** When the latest test began. */
  testedAt: number;
  /** The latest test that was answered. */
  result?: { readonly beganAt: number; readonly ms: number };
}

/**
 * Estimates the bandwidth of an idle link by timing one round trip with a large payload, since small round
 * trips are fast on a narrow link too. A leader asks its voters for this *rate test* when a follower falls
 * behind on a full link. It hands over only to a voter whose own link to that follower could carry the log.
 */
export class RateTests {
  readonly #components: ComponentsWith<"peers">;
  readonly #links = new LazyMap<NodeId, Link>();

  constructor(components: ComponentsWith<"peers">) {
    this.#components = components;
  }

  /** How long the latest test of the link to `id` has taken; undefined if there was none lately. */
  msOf(id: NodeId): number | undefined {
    const { beganAt = -Infinity, ms } = this.#links.get(id)?.result ?? {};
    return this.#components.clock.now() - beganAt < 2 * pauseMs ? ms : undefined;
  }

  /** Tests the link to `id`, unless a test of it has begun within `pauseMs`. */
  begin(id: NodeId): void {
    const { clock, peers } = this.#components;
    const beganAt = clock.now();
    const link: Link = this.#links.get(id) ?? { testedAt: -Infinity };
    if (beganAt - link.testedAt < pauseMs) return;
    link.testedAt = beganAt;
    this.#links.set(id, link);
    // This is an empty question, followed by spaces.
    const payload = new Uint8Array(rateTestBytes).fill(0x20);
    payload.set(encodeHealth({}));
    const onAnswer = (answer: Uint8Array | RaftError): void => {
      if (!(answer instanceof RaftError)) link.result = { beganAt, ms: clock.now() - beganAt };
    };
    peers.requests.ask(
      id,
      { method: methods.askApplied, payload, timeoutMs: pauseMs },
      { onAnswer },
    );
  }
}
