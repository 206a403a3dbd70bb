// Two names may be of one service, or of two whose addresses a stale answer of DNS has mixed up, as
// with two deployments of one chart. So names count as different services until there is evidence to
// the contrary. An instance A accepts the names of an instance B in these cases:
//
// - Both discoveries return the same addresses, including A and B. The names are shared. This is wrong
//   only if DNS returns all addresses of two services for both.
// - A chain of single seeds leads from B back to A, or all of A's seeds have A as a seed. The names are
//   shared. This is wrong only if two services exchange all their addresses.
// - B is A's only seed and has run for 60 s, and A has no log. The names are borrowed. This is wrong
//   only if the only address of a service passes to another, and DNS stays stale for 60 s.
// - B is a seed in A's group, or is in the group of an accepted seed. The names are borrowed. This is
//   wrong only if two services are in one group already.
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
  /**
   * Whether the names are just the `given` ones, are `shared` with instances that were given others, or are
   * `borrowed` from a seed in place of the given ones. A borrower that errs thus connects no two services.
   */
  #source: "given" | "shared" | "borrowed" = "given";
  readonly #mayHaveSeeds: boolean;
  /** The last answer of discovery, sorted. */
  #found: readonly string[] = [];
  /** Whether discovery has ever led to this instance. If not, it may name *seeds*, which are other ones. */
  #wasFound = false;
  /** The only seed of this instance, then the only seed of that one, and so on. */
  #seeds: readonly string[] = [];
  /** The seeds that have this instance as a seed in turn. */
  #mutual: readonly string[] = [];
  /** The group of the last seed that was no stranger. */
  #seedOrigin: string | undefined;

  /** `namesService` says that discovery is known to name a platform's service, and so no seeds. */
  constructor(clusterId: string, names: readonly string[] = [], namesService = false) {
    this.clusterId = clusterId;
    this.#names = names;
    this.#mayHaveSeeds = !namesService;
  }

  get names(): readonly string[] {
    return this.#names;
  }

  /** What the instance tells others about its service. */
  get announced(): Pick<Announcement, "clusterId" | "names" | "hasLearned" | "found" | "seeds"> {
    const { clusterId, names } = this;
    if (names.length === 0 || this.#source === "borrowed") return { clusterId, names };
    const found = this.#found.slice(0, foundCountMax);
    return { clusterId, names, hasLearned: this.#source === "shared", found, seeds: this.#seeds };
  }

  /** Records an answer of discovery to the instance at the address `own`. */
  onDiscovered(addresses: readonly string[], own: string): void {
    const found = addresses.toSorted();
    if (found.join() !== this.#found.join()) this.#seeds = this.#mutual = [];
    this.#found = found;
    this.#wasFound ||= found.includes(own);
  }

  /** Adopts the names that another instance of this service has learned. */
  onHeard({ clusterId, names = [], hasLearned }: Announcement): void {
    const isShared = names.some((name) => this.#names.includes(name));
    if (hasLearned === true && isShared && clusterId === this.clusterId) {
      this.#learn("shared", names);
    }
  }

  /** Learns the names of the instance that has answered at `address`, if they are of this service. */
  onAnswer(address: string, ours: Announcement, theirs: Announcement): void {
    if (theirs.clusterId !== this.clusterId) return;
    const isFound = this.#found.includes(address);
    this.#wasFound ||= isFound && theirs.token === ours.token;
    if (isFound && this.#hasSeeds) this.#noteSeed(address, ours, theirs);
    if (isOneService(this.#names, theirs.names)) this.onHeard(theirs);
    else if (isFound && this.#isFoundInTurn(ours, theirs)) this.#learn("shared", theirs.names);
    else if (this.#isOfSeed(isFound, ours, theirs)) this.#learn("borrowed", theirs.names);
  }

  get #hasSeeds(): boolean {
    return this.#mayHaveSeeds && !this.#wasFound;
  }

  #noteSeed(address: string, ours: Announcement, theirs: Announcement): void {
    const { found = [], seeds = [] } = theirs;
    const chain = this.#found.length === 1 ? [theirs.address, ...seeds] : [];
    this.#seeds = [...new Set(chain)].slice(0, countMax);
    const others = this.#mutual.filter((other) => other !== address);
    const isMutual = found.includes(ours.address) && !found.includes(address);
    this.#mutual = isMutual ? [...others, address] : others;
    if (isOneService(this.#names, theirs.names)) this.#seedOrigin = theirs.member?.origin;
  }

  /** Whether the discovery of a discovered instance leads back here, as one reused address cannot make it. */
  #isFoundInTurn(ours: Announcement, theirs: Announcement): boolean {
    const { found = [] } = this.announced;
    if (found.length === 0) return false;
    if (this.#wasFound) return found.length > 1 && theirs.found?.join() === found.join();
    return this.#seeds.includes(ours.address) || this.#mutual.length === this.#found.length;
  }

  /** Whether an instance is a seed that no answer of DNS should be stale about, or is in a seed's group. */
  #isOfSeed(isFound: boolean, ours: Announcement, { member, ageMs = 0 }: Announcement): boolean {
    if (!this.#hasSeeds) return false;
    const origin = member?.origin ?? "";
    if (origin !== "" && origin === this.#seedOrigin) return true;
    if (!isFound) return false;
    // Time is the weakest evidence, so no instance gives up a log because of it.
    if (ours.member !== undefined) return origin !== "" && origin === ours.member.origin;
    return this.#found.length === 1 && ageMs >= times.staleAnswer;
  }

  #learn(source: "shared" | "borrowed", names: readonly string[] = []): void {
    const kept = source === "borrowed" ? [] : this.#names;
    this.#names = [...new Set([...names, ...kept])].slice(0, countMax);
    if (this.#source !== "borrowed") this.#source = source;
  }
}
