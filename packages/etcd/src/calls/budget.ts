/** Counts the bytes that the server holds for its clients: requests, and answers that have not left. */
export class Budget {
  readonly bytesMax: number;
  bytes = 0;
  /** How many accounts have any. */
  holderCount = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }
}

/** The part of one connection. */
export class Account {
  /** How many of its calls are under way. */
  callCount = 0;
  readonly #budget: Budget;
  #bytes = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /**
   * Whether the budget is spent, and this connection has at least its share of it. So a client that stops
   * reading, or never completes its requests, is refused, and the others are not.
   */
  get isOverdrawn(): boolean {
    return this.#exceeds(this.#budget.bytesMax);
  }

  /**
   * Whether twice the budget is spent, and this connection has at least its share of that. Only
   * renewals of leases, and answers to calls that were let in earlier, can take an account so far.
   */
  get isFarOverdrawn(): boolean {
    return this.#exceeds(2 * this.#budget.bytesMax);
  }

  /** Adds `bytes`, which may be negative. */
  add(bytes: number): void {
    const budget = this.#budget;
    if (this.#bytes === 0) budget.holderCount += 1;
    this.#bytes += bytes;
    budget.bytes += bytes;
    if (this.#bytes === 0) budget.holderCount -= 1;
  }

  #exceeds(limit: number): boolean {
    const { bytes, holderCount } = this.#budget;
    return bytes > limit && this.#bytes * holderCount >= limit;
  }
}
