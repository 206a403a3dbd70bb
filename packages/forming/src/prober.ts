// Under a limit of a few percent of a core, the handshakes of questions alone can take all that an
// instance has. So a question waits long for its answer, and a slow candidate is asked more rarely,
// down to once in 30 s. It counts as silent after 4 s, or four times what it usually takes, so that it
// does not keep coming and going. A leader gets 5 s to let a joiner in, and after a failure twice what
// that took, up to 30 s, since each lost answer wastes an id. While a majority of the voters answers,
// instances say that they wait for an election, since the advice for a lost majority would risk writes
// for nothing. Raft's own times do not stretch.
import { expected, messageOf, RaftError } from "@quorate/core";
import { type AbortSignalLike, type Clock, whenAborted } from "@quorate/runtime";
import { Listing } from "./rules/listing.ts";
import { type Answer, decodeAnswer, encodeMessage, type Question } from "./messages.ts";
import type { Endpoint } from "./ports.ts";
import { instanceCountMax, times } from "./rules/limits.ts";
import { mismatchOf } from "./rules/service.ts";
import type { ServiceNames } from "./rules/service-names.ts";
import type { Announcement, ProbeOutcome, View } from "./rules/view.ts";

/** What a prober needs from its instance. */
export interface ProberDeps {
  readonly clock: Clock;
  readonly endpoint: Endpoint;
  readonly service: ServiceNames;
  /** The token and the current announcement of this instance. */
  readonly own: { readonly token: string; readonly announcement: Announcement };
  /** Whether discovery is a platform's own list of its instances. The folders of a pool are not. */
  readonly trustsDiscovery: boolean;
  /** Aborts all open questions when the instance ends. */
  readonly signal: AbortSignalLike;
  /** Called when the view has changed in a way that may allow a step. */
  onChanged(): void;
}

/**
 * Which addresses to probe or to skip, beyond those that discovery and other instances name, and how often.
 */
export interface ProbeScope {
  readonly also: readonly string[];
  readonly except: readonly string[];
  /** The time between two probes of a candidate, in milliseconds. It grows with many or slow candidates. */
  readonly everyMs: number;
  /** Whether one answer may be enough, so that new candidates are probed only a few at a time. */
  readonly isGradual?: boolean;
}

interface Candidate {
  outcome: ProbeOutcome;
  /** For how long the candidate has owed an answer, or once it counts as silent, for how long it has been. */
  quietMs: number;
  /**
   * How long the candidate usually takes to answer. One late answer adds little, as it may be due to a
   * pause.
   */
  answerMs: number;
  /** Counts the outcomes, so that a slow answer does not replace a newer outcome. */
  noteCount: number;
  /** When the open probe of the candidate began, or else when the last one ended. */
  askedAt: number;
  isAsked: boolean;
}

/** An instance that has answered at an address other than the one it announces, and when it did. */
interface Alias {
  readonly announcement: Announcement;
  readonly at: number;
}

const candidateCountMax = 4 * instanceCountMax;
/** How many probes an instance sends per second at most, once it has probed every candidate. */
const askRate = 20;
/**
 * How many new candidates a gradual poll probes at a time, and for how many milliseconds one that does not
 * answer holds up the next.
 */
const fewCount = 3;
const holdMs = 250;
/** How long a candidate may owe an answer before it counts as silent, unless it is usually slow. */
const silenceMs = 4000;
/** The most that the time between two polls counts as silence. Any more was a pause of this process. */
const stepMsMax = 2000;
/** For how long an address that has turned out to be an alias is not probed, in milliseconds. */
const aliasMs = 30_000;

/**
 * Keeps probing the candidates for their announcements. A candidate is an address that discovery or another
 * instance has named, or that of an instance which has asked this one. Each is in one of four states:
 *
 * - **silent:** every candidate begins here, and returns here when an answer is overdue. It is forgotten
 *   once it has been silent for `times.silentCandidate`, and nobody names it.
 * - **answered:** its announcement has arrived, in an answer or a question. It is kept even if nobody names
 *   it.
 * - **refused:** nothing listens at the address. It is forgotten as soon as nobody names it.
 * - **stranger:** the listener cannot be part of this group. It too is forgotten when nobody names it.
 *
 * Each probe can move a candidate from any state to any other.
 */
export class Prober {
  readonly #listing = new Listing();
  readonly #deps: ProberDeps;
  readonly #candidates = new Map<string, Candidate>();
  /** The addresses that lead to this instance, or to one that announces a different address. */
  readonly #aliases = new Map<string, Alias>();
  #discovered: readonly string[] = [];
  /** The addresses that the last poll was told to skip. */
  #except: readonly string[] = [];
  #undiscovered: string | undefined = "discovery has not answered yet";
  #discoveredAt = Number.NEGATIVE_INFINITY;
  #isDiscovering = false;
  #hasDiscovered = false;
  #stillSince: number;
  #polledAt = 0;

  constructor(deps: ProberDeps) {
    this.#deps = deps;
    this.#stillSince = deps.clock.now();
  }

  /** Whether discovery has ever succeeded or failed. Until then, this instance may not know its address. */
  get hasDiscovered(): boolean {
    return this.#hasDiscovered;
  }

  /** The addresses of the instances in sight. */
  get known(): string[] {
    const answering = [...this.#candidates].filter(
      ([, { outcome }]) => outcome.kind === "answered",
    );
    return answering.slice(0, instanceCountMax).map(([address]) => address);
  }

  /** What this instance announces about its service, and about how it finds that. */
  get service(): ServiceNames["announced"] & Pick<Announcement, "seed"> {
    const [first, second] = this.#discovered;
    const seed = second === undefined && first !== this.#deps.endpoint.address ? first : undefined;
    return { seed, ...this.#deps.service.announced };
  }

  view(): View {
    const now = this.#deps.clock.now();
    const probes = Array.from(this.#candidates, ([address, { outcome, quietMs }]) => ({
      address,
      forMs: quietMs,
      ...outcome,
    }));
    return {
      probes,
      undiscovered: this.#undiscovered,
      stillMs: now - this.#stillSince,
      unreached: this.#unreached(),
      isOwnListed: this.#listing.isListed(this.#deps.endpoint.address),
    };
  }

  /** Starts the discovery and the probes that are due, without waiting for their answers. */
  poll({ also, except, everyMs, isGradual = false }: ProbeScope): void {
    const now = this.#deps.clock.now();
    this.#except = except;
    if (now - this.#discoveredAt >= everyMs && !this.#isDiscovering) void this.#discover();
    if (!this.#hasDiscovered) return;
    this.#countSilence(now);
    const announced = [...this.#candidates.values()].flatMap(({ outcome }) =>
      outcome.kind === "answered" ? outcome.announcement.known : [],
    );
    const named = new Set([...also, ...this.#discovered, ...this.#listing.addresses, ...announced]);
    this.#reviewAliases(now);
    const skipped = new Set([...except, ...this.#aliases.keys(), this.#deps.endpoint.address, ""]);
    for (const address of named) if (!skipped.has(address)) this.#candidateAt(address);
    const { size } = this.#candidates;
    const holding = [...this.#candidates.values()].filter(
      ({ isAsked, noteCount, askedAt }) => isAsked && noteCount === 0 && now - askedAt < holdMs,
    );
    let newCount = isGradual ? fewCount - holding.length : candidateCountMax;
    for (const [address, candidate] of this.#candidates) {
      if (skipped.has(address) || (!named.has(address) && isOver(candidate))) {
        this.#candidates.delete(address);
      } else if (
        !candidate.isAsked &&
        now - candidate.askedAt >= pauseOf(candidate, size, everyMs)
      ) {
        if (candidate.noteCount > 0 || newCount-- > 0) void this.#probe(address, candidate);
      }
    }
  }

  /** Makes the next poll probe every candidate, so that all receive this instance's new announcement. */
  hurry(): void {
    for (const candidate of this.#candidates.values()) {
      if (!candidate.isAsked) candidate.askedAt = Number.NEGATIVE_INFINITY;
    }
  }

  /** Forgets all results. Call this when polling stops, since they would become stale. */
  clear(): void {
    this.#candidates.clear();
    this.#aliases.clear();
    this.#stillSince = this.#deps.clock.now();
  }

  /** Records the announcement of an instance of the same cluster and service. */
  receive(announcement: Announcement): void {
    if (announcement.token === this.#deps.own.token) return;
    this.#deps.service.onHeard(announcement);
    for (const [address, { outcome }] of this.#candidates) {
      const hasMoved =
        outcome.kind === "answered" && outcome.announcement.token === announcement.token;
      if (hasMoved && address !== announcement.address) this.#candidates.delete(address);
    }
    const candidate = this.#candidateAt(announcement.address);
    if (candidate !== undefined) this.#note(candidate, { kind: "answered", announcement });
  }

  /** Sends `question` to the instance at `address`. Rejects as `Endpoint.ask` does. */
  async ask(
    address: string,
    question: Question,
    timeoutMs: number = times.answer,
  ): Promise<Answer> {
    const { endpoint, signal, service } = this.#deps;
    let unlisten = (): void => {};
    const asked = new Promise<Uint8Array>((resolve, reject) => {
      const end = (): void => reject(new RaftError("deadline_exceeded", "this instance is closed"));
      if (signal.aborted) return end();
      unlisten = whenAborted(signal, end);
      endpoint.ask(address, encodeMessage(question), timeoutMs).then(resolve, reject);
    });
    // With the bytes in a variable, the minifier of webpack 5.114 moves `await` into a function that is not async.
    const answer = decodeAnswer(await asked.finally(() => unlisten()));
    service.onAnswer(address, question.card, answer.card);
    const mismatch = mismatchOf({ ...question.card, names: service.names }, answer.card);
    if (mismatch !== undefined) throw new RaftError("wrong_identity", mismatch);
    return answer;
  }

  async #discover(): Promise<void> {
    const { clock, endpoint, service, trustsDiscovery } = this.#deps;
    this.#isDiscovering = true;
    try {
      this.#discovered = await endpoint.discover();
      service.onDiscovered(this.#discovered, endpoint.address);
      if (trustsDiscovery) {
        this.#listing.onAnswer(this.#discovered, endpoint.isPartial?.() === true);
      }
      this.#undiscovered = undefined;
    } catch (error) {
      this.#discovered = [];
      this.#undiscovered = error instanceof RaftError ? error.reason : messageOf(error);
    }
    this.#isDiscovering = false;
    this.#discoveredAt = clock.now();
    if (!this.#hasDiscovered) this.#stillSince = this.#discoveredAt;
    this.#hasDiscovered = true;
    this.#deps.onChanged();
  }

  #unreached(): string[] {
    const { endpoint } = this.#deps;
    return this.#listing.addresses.filter((address) => {
      const outcome = this.#candidates.get(address)?.outcome;
      const isReached =
        outcome?.kind === "answered" ||
        (outcome?.kind === "stranger" && outcome.error.code === "wrong_identity") ||
        address === endpoint.address ||
        this.#aliases.has(address) ||
        this.#except.includes(address);
      const isVacant = outcome?.kind === "refused" && endpoint.isExpected?.(address) !== true;
      return !isReached && !isVacant;
    });
  }

  /**
   * Expires old aliases, and makes an alias a candidate again if its instance does not answer at the
   * announced address. That instance must stay in sight, since it may belong to a group.
   */
  #reviewAliases(now: number): void {
    for (const [alias, { announcement, at }] of this.#aliases) {
      const proper = this.#candidates.get(announcement.address);
      const isLost = proper !== undefined && tokenOf(proper.outcome) !== announcement.token;
      if (isLost || now - at >= aliasMs) this.#aliases.delete(alias);
      const candidate = isLost ? this.#candidateAt(alias) : undefined;
      if (candidate === undefined) continue;
      candidate.askedAt = at;
      this.#note(candidate, { kind: "answered", announcement });
    }
  }

  /**
   * Adds up for how long each candidate has not answered. A probe stays open when its candidate falls
   * silent, since another would only add to the load of a slow process.
   */
  #countSilence(now: number): void {
    const stepMs = Math.min(now - this.#polledAt, stepMsMax);
    this.#polledAt = now;
    for (const candidate of this.#candidates.values()) {
      const { outcome, isAsked, noteCount, answerMs } = candidate;
      const isSilent = outcome.kind === "silent";
      if (isAsked || (isSilent && noteCount > 0)) candidate.quietMs += stepMs;
      if (!isSilent && candidate.quietMs >= Math.max(silenceMs, 4 * answerMs)) {
        this.#show(candidate, { kind: "silent" });
      }
    }
  }

  async #probe(address: string, candidate: Candidate): Promise<void> {
    const { noteCount } = candidate;
    candidate.isAsked = true;
    const beganAt = (candidate.askedAt = this.#deps.clock.now());
    const { announcement } = this.#deps.own;
    const answer = await this.ask(address, { kind: "look", card: announcement }).catch(expected);
    candidate.isAsked = false;
    candidate.askedAt = this.#deps.clock.now();
    if (!(answer instanceof RaftError)) {
      candidate.answerMs = Math.min(candidate.askedAt - beganAt, 2 * candidate.answerMs + 100);
    }
    if (this.#candidates.get(address) !== candidate || candidate.noteCount !== noteCount) return;
    if (answer instanceof RaftError) {
      this.#note(candidate, outcomeOf(answer));
      return;
    }
    const { token, address: proper } = answer.card;
    const isOwn = token === announcement.token || token === this.#deps.own.token;
    if (!isOwn && proper === announcement.address) {
      this.#note(candidate, { kind: "stranger", error: twin(proper) });
      return;
    }
    if (isOwn || proper !== address) {
      this.#aliases.set(address, { announcement: answer.card, at: candidate.askedAt });
      this.#candidates.delete(address);
    }
    this.receive(answer.card);
  }

  #candidateAt(address: string): Candidate | undefined {
    const known = this.#candidates.get(address);
    if (known !== undefined || this.#candidates.size >= candidateCountMax) return known;
    const candidate: Candidate = {
      outcome: { kind: "silent" },
      quietMs: 0,
      answerMs: 0,
      noteCount: 0,
      askedAt: Number.NEGATIVE_INFINITY,
      isAsked: false,
    };
    this.#candidates.set(address, candidate);
    return candidate;
  }

  #note(candidate: Candidate, outcome: ProbeOutcome): void {
    candidate.noteCount += 1;
    this.#show(candidate, outcome);
  }

  #show(candidate: Candidate, outcome: ProbeOutcome): void {
    const before = candidate.outcome;
    if (tokenOf(before) !== tokenOf(outcome)) this.#stillSince = this.#deps.clock.now();
    if (before.kind !== "silent" || outcome.kind !== "silent") candidate.quietMs = 0;
    candidate.outcome = outcome;
    if (summaryOf(before) !== summaryOf(outcome)) this.#deps.onChanged();
  }
}

/**
 * Returns the pause between two probes of one of `count` candidates. Slow answers suggest that processors
 * are busy, perhaps with these very handshakes, so a probe is then under way only half of the time.
 */
function pauseOf({ answerMs }: Candidate, count: number, everyMs: number): number {
  return Math.max(everyMs, (1000 * count) / askRate, Math.min(2 * count * answerMs, times.answer));
}

/** Whether a candidate that nobody names any more can be forgotten. A silent one may yet answer. */
function isOver({ outcome: { kind }, quietMs }: Candidate): boolean {
  return kind === "silent" ? quietMs >= times.silentCandidate : kind !== "answered";
}

function outcomeOf(error: RaftError): ProbeOutcome {
  if (error.code === "unavailable") return { kind: "refused" };
  if (error.code === "deadline_exceeded") return { kind: "silent", failure: error.reason };
  return { kind: "stranger", error };
}

function twin(address: string): RaftError {
  return new RaftError(
    "invalid_options",
    `that gives its address as ${address}, as this instance does: give each its own QUORATE_ADVERTISE`,
  );
}

function tokenOf(outcome: ProbeOutcome): string | undefined {
  return outcome.kind === "answered" ? outcome.announcement.token : undefined;
}

/** Summarizes the parts of an outcome whose change is worth acting on at once. */
function summaryOf(outcome: ProbeOutcome): string {
  if (outcome.kind !== "answered") return outcome.kind;
  const { token, accepted, member } = outcome.announcement;
  return [token, accepted, member?.origin, member?.leader].join();
}
