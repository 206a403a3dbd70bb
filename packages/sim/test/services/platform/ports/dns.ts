import type { Draw } from "../../../../src/engine/draw.ts";
import type { DnsPlan } from "../plan.ts";

interface Period {
  readonly address: string;
  readonly fromMs: number;
  untilMs: number;
}

/** The name behind which a platform lists its instances: late, in part, and after they are gone. */
export class Dns {
  /** What the instance at `asker` is told instead, while this is set. */
  override: ((asker: string) => readonly string[] | undefined) | undefined;
  /** The addresses of the instances whose queries fail. */
  blind: readonly string[] = [];
  readonly #plan: DnsPlan;
  readonly #draw: Draw;
  readonly #now: () => number;
  #records: Period[] = [];
  /** The times at which an address that has a record is left out. */
  #gaps: (Period & { readonly staleMs: number })[] = [];
  /** The lists that some askers get in place of the current one, by the asker's address. */
  readonly #views = new Map<string, readonly string[]>();

  constructor(plan: DnsPlan, draw: Draw, now: () => number) {
    this.#plan = plan;
    this.#draw = draw;
    this.#now = now;
  }

  /** Lists `address`, until the returned function is called. */
  add(address: string): () => void {
    const record = { address, fromMs: this.#soon(), untilMs: Infinity };
    this.#records.push(record);
    return () => void (record.untilMs = this.#soon());
  }

  /** Goes on listing `addresses` after their instances have ended, until the returned function is called. */
  keep(addresses: readonly string[]): () => void {
    const fromMs = this.#now();
    const records = addresses.map((address) => ({ address, fromMs, untilMs: Infinity }));
    this.#records.push(...records);
    return () => {
      for (const record of records) record.untilMs = this.#soon();
    };
  }

  /** Answers `askers` from a `view` that never changes, until the returned function is called. */
  freeze(askers: readonly string[], view: readonly string[] = this.listed): () => void {
    for (const asker of askers) this.#views.set(asker, view);
    return () => {
      for (const asker of askers) this.#views.delete(asker);
    };
  }

  /**
   * Stops listing `addresses` though their instances run, until the returned function is called. Those
   * instances themselves get answers that are `staleMs` old.
   */
  hide(addresses: readonly string[], staleMs = 0): () => void {
    const fromMs = this.#now();
    const gaps = addresses.map((address) => ({ address, fromMs, untilMs: Infinity, staleMs }));
    this.#gaps.push(...gaps);
    return () => {
      for (const gap of gaps) gap.untilMs = this.#soon();
    };
  }

  /** All addresses that have a record now. */
  get listed(): readonly string[] {
    const now = this.#now();
    this.#records = this.#records.filter(({ untilMs }) => untilMs > now);
    const current = this.#records.filter(({ fromMs }) => fromMs <= now);
    return [...new Set(current.map(({ address }) => address))];
  }

  /** Undefined if the query fails. */
  answer(asker: string): readonly string[] | undefined {
    if (this.override !== undefined) return this.override(asker);
    if (this.blind.includes(asker) || this.#draw.chance(this.#plan.failurePerMille)) {
      return undefined;
    }
    return this.#draw.some(this.listedFor(asker), this.#plan.answerCountMax);
  }

  /** All addresses that an answer to `asker` may have now. */
  listedFor(asker: string): readonly string[] {
    if (this.override !== undefined) return this.override(asker) ?? [];
    const view = this.blind.includes(asker) ? [] : this.#views.get(asker);
    if (view !== undefined) return view;
    const now = this.#now();
    this.#gaps = this.#gaps.filter(({ untilMs }) => untilMs > now);
    const seenMs = now - (this.#gaps.find(({ address }) => address === asker)?.staleMs ?? 0);
    const hidden = this.#gaps.flatMap(({ address, fromMs }) => (fromMs <= seenMs ? address : []));
    return this.listed.filter((address) => !hidden.includes(address));
  }

  #soon(): number {
    return this.#now() + this.#draw.between(0, this.#plan.lagMs);
  }
}
