/** For how long an answer shows that a node is under load, in milliseconds. */
const recentMs = 1000;

/**
 * Knows which endpoints are answering, but slowly or with refusals. A request that is overdue at such an
 * endpoint waits in a queue there, so that a hedge would only add to the load.
 */
export class EndpointLoad {
  readonly #loadedAt = new Map<string, number>();

  note({ origin }: URL): void {
    this.#loadedAt.set(origin, performance.now());
  }

  isLoaded({ origin }: URL): boolean {
    return performance.now() - (this.#loadedAt.get(origin) ?? -Infinity) < recentMs;
  }
}
