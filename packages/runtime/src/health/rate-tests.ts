import { type NodeId, RaftError } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { methods } from "../calls/calls.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import { encodeHealth, rateTestBytes } from "./messages.ts";

/** The least time between two tests of one link, and the longest that one may take, in milliseconds. */
const pauseMs = 10_000;

interface Test {
  readonly beganAt: number;
  /** The time of this test, or of the one before while this one is under way. */
  ms: number | undefined;
}

/** Finds out whether an idle link is narrow, which small round trips do not show, by one large round trip. */
export class RateTests {
  readonly #rooms: RoomsWith<"peers">;
  readonly #tests = new LazyMap<NodeId, Test>();

  constructor(rooms: RoomsWith<"peers">) {
    this.#rooms = rooms;
  }

  /** How long the latest test of the link to `id` has taken; undefined if there was none lately. */
  msOf(id: NodeId): number | undefined {
    const test = this.#tests.get(id);
    return this.#rooms.clock.now() - (test?.beganAt ?? 0) < 2 * pauseMs ? test?.ms : undefined;
  }

  /** Tests the link to `id`, unless that was done a moment ago. */
  begin(id: NodeId): void {
    const { clock, peers } = this.#rooms;
    if (clock.now() - (this.#tests.get(id)?.beganAt ?? -Infinity) < pauseMs) return;
    const test: Test = { beganAt: clock.now(), ms: this.msOf(id) };
    this.#tests.set(id, test);
    // This is an empty question, followed by spaces.
    const payload = new Uint8Array(rateTestBytes).fill(0x20);
    payload.set(encodeHealth({}));
    const onAnswer = (answer: Uint8Array | RaftError): void => {
      test.ms = answer instanceof RaftError ? undefined : clock.now() - test.beganAt;
    };
    peers.requests.ask(
      id,
      { method: methods.askApplied, payload, timeoutMs: pauseMs },
      { onAnswer },
    );
  }
}
