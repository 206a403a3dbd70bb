import { assert, at } from "@quorate/core";
import { type Chosen, Instances, type Started } from "../../forming/test/instances.ts";
import type { KvAnswer, KvQuery } from "../src/machine/machine.ts";
import { StoreMember } from "../src/member/member.ts";
import type { StoreMemberOptions } from "../src/member/options.ts";

/** One process with a store. */
export interface Stored extends Started<KvQuery, KvAnswer> {
  readonly store: StoreMember;
}

type Options = Partial<Chosen<KvQuery, KvAnswer>> & {
  readonly store?: Partial<StoreMemberOptions>;
};

/** Instances with stores, on a clock that a test moves. */
export class Stores extends Instances {
  /** Starts an instance, and does not wait. */
  open({ store: own, ...options }: Options = {}): Stored {
    const warn: StoreMemberOptions["warn"] = (error) => void started.warnings.push(error);
    const store = new StoreMember({ clock: options.clock ?? this.clock, warn, ...own });
    const { stateMachine, companion } = store;
    // Long ticks make virtual minutes cheap.
    const started = this.spawn({ tickMs: 250, ...options, stateMachine, companion });
    return Object.assign(started, { store });
  }

  /** Starts `count` instances, and waits until their stores serve. */
  async ready(count: number, options: Options = {}): Promise<Stored[]> {
    const all = Array.from({ length: count }, () => this.open(options));
    await this.until(() => all.every(({ replica }) => replica !== undefined), 50);
    await this.done(Promise.all(all.map(({ store }) => store.view())));
    return all;
  }

  /** A group of three, and a younger one of one that cannot see it until `split([])`. */
  async twoGroups(
    options: Options = {},
    ofOlder: Options = {},
  ): Promise<{ older: Stored; younger: Stored }> {
    const older = at(await this.ready(3, ofOlder), 0);
    const address = "apart:7001";
    const { discover } = this;
    this.split([address]);
    this.discover = (asker) => (asker === address ? [address] : discover(asker));
    const younger = at(await this.ready(1, { ...options, address, expect: 1 }), 0);
    this.discover = discover;
    return { older, younger };
  }

  /** Waits until `one` has caught up `count` times. */
  async untilJoined(one: Stored, count: number, look: () => void = () => {}): Promise<void> {
    await this.until(() => {
      look();
      return one.events.filter(({ kind }) => kind === "joined").length >= count;
    }, 50);
  }

  /** Cuts `one` off, and has `other` remove it. It finds that out after `split([])`. */
  async remove(one: Stored, other: Stored): Promise<void> {
    assert(one.replica !== undefined && other.replica !== undefined, "both have joined");
    this.split([one.address]);
    await this.done(other.replica.members.remove(one.replica.id));
  }
}
