// Two names may be of one service, or of two whose addresses a stale answer of DNS has mixed up. So names
// count as different services until there is evidence that one reused address cannot produce.
import { times } from "./limits.ts";
import { isOneService } from "./service.ts";
import type { Announcement } from "./view.ts";

/** How many names, and how many seeds, an instance announces at most. */
const countMax = 32;
/** How many of its discovered addresses an instance announces at most. */
const foundCountMax = 8;

/** The names of an instance's service: those that it was given, and those that it has learned since. */
export class ServiceNames {
  readonly clusterId: string;
  #names: readonly string[];
  #hasLearned = false;
  /** The last answer of discovery, sorted. */
  #found: readonly string[] = [];
  /** Whether discovery has ever led to this instance. If not, it names *seeds*, which are other instances. */
  #wasFound = false;
  /** The only seed of this instance, then the only seed of that one, and so on. */
  #seeds: readonly string[] = [];
  /** The discovered addresses whose instances have run for longer than an answer can be stale. */
  #established: readonly string[] = [];

  constructor(clusterId: string, names: readonly string[] = []) {
    this.clusterId = clusterId;
    this.#names = names;
  }

  get names(): readonly string[] {
    return this.#names;
  }

  /** What the instance tells others about its service. */
  get announced(): Pick<Announcement, "clusterId" | "names" | "hasLearned" | "found" | "seeds"> {
    const { clusterId, names } = this;
    if (names.length === 0) return { clusterId, names };
    const found = this.#found.slice(0, foundCountMax);
    return { clusterId, names, hasLearned: this.#hasLearned, found, seeds: this.#seeds };
  }

  /** Records an answer of discovery to the instance at the address `own`. */
  onDiscovered(addresses: readonly string[], own: string): void {
    const found = addresses.toSorted();
    if (found.join() !== this.#found.join()) this.#seeds = this.#established = [];
    this.#found = found;
    this.#wasFound ||= found.includes(own);
  }

  /** Takes over the names that another instance of this service has learned. */
  onHeard({ clusterId, names = [], hasLearned }: Announcement): void {
    const isShared = names.some((name) => this.#names.includes(name));
    if (hasLearned === true && isShared && clusterId === this.clusterId) {
      this.#learn([...this.#names, ...names]);
    }
  }

  /** Learns the names of the instance that has answered at `address`, if they are of this service. */
  onAnswer(address: string, ours: Announcement, theirs: Announcement): void {
    if (theirs.clusterId !== this.clusterId) return;
    if (this.#found.includes(address)) {
      this.#wasFound ||= theirs.token === ours.token;
      const isOnlySeed = !this.#wasFound && this.#found.length === 1;
      const seeds = isOnlySeed ? [theirs.address, ...(theirs.seeds ?? [])] : [];
      this.#seeds = [...new Set(seeds)].slice(0, countMax);
      const others = this.#established.filter((other) => other !== address);
      this.#established = (theirs.ageMs ?? 0) >= times.staleAnswer ? [...others, address] : others;
    }
    if (isOneService(this.#names, theirs.names)) this.onHeard(theirs);
    else if (this.#isFellow(address, ours, theirs)) {
      this.#learn([...(theirs.names ?? []), ...this.#names]);
    }
  }

  #isFellow(address: string, ours: Announcement, theirs: Announcement): boolean {
    const found = this.#found;
    const origin = ours.member?.origin ?? "";
    const isSameGroup = origin !== "" && origin === theirs.member?.origin;
    if (isSameGroup && theirs.known.includes(ours.address)) return true;
    if (!found.includes(address)) return false;
    // Both names lead to the same instances.
    if (found.length > 1 && theirs.found?.join() === this.announced.found?.join()) return true;
    if (this.#wasFound) return false;
    if (isSameGroup || this.#seeds.includes(ours.address)) return true;
    // Time is the weakest evidence, so no instance gives up a log because of it.
    return ours.member === undefined && this.#established.length === found.length;
  }

  #learn(names: readonly string[]): void {
    this.#names = [...new Set(names)].slice(0, countMax);
    this.#hasLearned = true;
  }
}
