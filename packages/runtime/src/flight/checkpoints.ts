/** An earlier state of a replay. */
interface Kept {
  /** How many steps had been taken. */
  readonly position: number;
  /** How many entries its log has. */
  readonly entryCount: number;
}

/**
 * Earlier states of a replay, so that going back does not mean to start again. Their logs have at most
 * `entryCountMax` entries in total, unless the first and the latest alone have more.
 */
export class ReplayCheckpoints<Moment extends Kept> {
  readonly #entryCountMax: number;
  /** By position. */
  #kept: readonly Moment[] = [];

  constructor(entryCountMax: number) {
    this.#entryCountMax = entryCountMax;
  }

  /** The total number of entries in their logs. */
  get entryCount(): number {
    return this.#kept.reduce((sum, { entryCount }) => sum + entryCount, 0);
  }

  /** Keeps `moment`, and gives up every second one as often as there are too many entries. */
  keep(moment: Moment): void {
    const others = this.#kept.filter(({ position }) => position !== moment.position);
    this.#kept = [...others, moment].toSorted((a, b) => a.position - b.position);
    while (this.#kept.length > 2 && this.entryCount > this.#entryCountMax) {
      const last = this.#kept.length - 1;
      this.#kept = this.#kept.filter(
        (_, place) => place === last || (place % 2 === 0 && place < last - 1),
      );
    }
  }

  /** The latest one at or before `position`. */
  before(position: number): Moment | undefined {
    return this.#kept.findLast((moment) => moment.position <= position);
  }
}
