import { endOfKeys, type LeaseId } from "../model/keys.ts";
import { firstNumberFrom, numberedLeaseId } from "../model/lease-id.ts";
import type { Walk } from "../tree/tree.ts";
import type { ImplicitLease, ImplicitLeaseView } from "./implicit-leases.ts";
import { type ReplicatedLease, newLease, type View } from "./view.ts";

/** The granted and the implicit leases of a state, as one collection. Callers cannot tell them apart. */
export class AllLeases {
  readonly #granted: View["granted"];
  readonly #implicit: ImplicitLeaseView;

  constructor(granted: View["granted"], implicit: ImplicitLeaseView) {
    this.#granted = granted;
    this.#implicit = implicit;
  }

  get weight(): number {
    return this.#granted.weight + this.#implicit.count;
  }

  get(id: LeaseId): ReplicatedLease | undefined {
    const implicit = this.#implicit.get(id);
    return implicit === undefined ? this.#granted.get(id) : asLease(implicit);
  }

  /** Yields the leases of a range of ids in order, a few at a time. */
  walk({ from, to, descending }: Walk): Iterable<readonly ReplicatedLease[]> {
    const ascending = this.#ascending(from, to);
    if (descending !== true) return ascending;
    return [...ascending].map((some) => some.toReversed()).toReversed();
  }

  *#ascending(from: string, to: string): Generator<readonly ReplicatedLease[], undefined> {
    for (const some of this.#implicit.from(firstNumberFrom(from))) {
      let leases: ReplicatedLease[] = [];
      for (const lease of some.map(asLease)) {
        if (lease.key >= to) break;
        for (const granted of this.#granted.walk({ from, to: lease.key })) {
          if (granted.length === 0) continue;
          yield [...leases, ...granted];
          leases = [];
        }
        leases.push(lease);
        from = lease.key;
      }
      yield leases;
      if (to !== endOfKeys && numberedLeaseId(some.at(-1)?.number ?? 0) >= to) break;
    }
    yield* this.#granted.walk({ from, to });
  }
}

/** An implicit lease has had no grant, so it has no serial either. */
function asLease({ number, ttlMs }: ImplicitLease): ReplicatedLease {
  return newLease({ key: numberedLeaseId(number), ttlMs, serial: 0 }, true);
}
