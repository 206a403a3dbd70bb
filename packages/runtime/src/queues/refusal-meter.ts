/** Refusals are counted for this many milliseconds at a time. */
const spanMs = 1000;

/** In such a span, *many* commands are refused if they are this many, and have this share of the weight. */
const countMin = 3;
const shareMin = 0.1;

/**
 * Chance may leave a span with fewer, and long round trips refuse in waves. So spans that are up to this many
 * milliseconds apart belong together, and only so long without any refusal ends them.
 */
const gapMsMax = 2 * spanMs;

/**
 * Says for how long a queue has kept refusing many commands while it served others. Commands with short
 * timeouts are refused before their queue can stand, so nothing else shows their overload. It serves only
 * the finding, and no command is held back or refused because of it.
 */
export class RefusalMeter {
  /** The open span begins with a refusal. */
  #endsAt = -Infinity;
  #count = 0;
  #refused = 0;
  #served = 0;
  #refusedAt = -Infinity;
  /** The latest run of spans with many refusals. */
  #since = 0;
  #until = -Infinity;

  onServed(costBytes: number, now: number): void {
    if (now < this.#endsAt) this.#served += costBytes;
  }

  onRefused(costBytes: number, now: number): void {
    if (now >= this.#endsAt) {
      this.#endSpan();
      this.#endsAt = now + spanMs;
    }
    this.#count++;
    this.#refused += costBytes;
    this.#refusedAt = now;
  }

  /** A queue in front of this one has kept refusing many commands for `ms`. */
  onRefusedAhead(ms: number, now: number): void {
    this.#extend(now - ms, now);
    this.#refusedAt = now;
  }

  /** For how long many commands have been refused; 0 if that is over. */
  refusingMs(now: number): number {
    if (now >= this.#endsAt) this.#endSpan();
    const isOver = now - this.#refusedAt > gapMsMax || now - this.#until > gapMsMax + spanMs;
    return isOver ? 0 : this.#until - this.#since;
  }

  #endSpan(): void {
    const isMany =
      this.#count >= countMin && this.#refused >= shareMin * (this.#refused + this.#served);
    // A group that serves nothing is down or stalled, and other findings say so.
    if (isMany && this.#served > 0) this.#extend(this.#endsAt - spanMs, this.#endsAt);
    this.#count = this.#refused = this.#served = 0;
  }

  #extend(since: number, until: number): void {
    this.#since = since - this.#until < gapMsMax ? Math.min(this.#since, since) : since;
    this.#until = Math.max(this.#until, until);
  }
}
