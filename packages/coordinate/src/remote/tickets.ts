/** How many tickets are remembered. That is far more than a process has counts under way. */
const ticketCountMax = 16_384;

/**
 * Remembers which of the application's latest increments with a `ticket` have succeeded. An application
 * that exits reads no more answers, so its member must tell whether its last counts have arrived.
 */
export class Tickets {
  #succeeded: Float64Array | undefined;
  #openCount = 0;
  readonly #waiters: (() => void)[] = [];

  /** Follows the outcome of the increment with `ticket`, which is a positive integer. */
  follow(ticket: number, outcome: Promise<unknown>): void {
    const succeeded = (this.#succeeded ??= new Float64Array(ticketCountMax));
    this.#openCount += 1;
    outcome.then(() => {
      succeeded[ticket % ticketCountMax] = ticket;
      this.#onSettled();
    }, this.#onSettled);
  }

  /** Waits for the increments under way, which have deadlines, and says whether all `tickets` succeeded. */
  async haveSucceeded(tickets: readonly number[]): Promise<boolean> {
    if (this.#openCount > 0) await new Promise<void>((resolve) => this.#waiters.push(resolve));
    return tickets.every((ticket) => this.#succeeded?.[ticket % ticketCountMax] === ticket);
  }

  readonly #onSettled = (): void => {
    this.#openCount -= 1;
    if (this.#openCount === 0) for (const resolve of this.#waiters.splice(0)) resolve();
  };
}
