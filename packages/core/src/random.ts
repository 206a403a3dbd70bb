/**
 * A seeded generator of uniform 32-bit numbers. The same seed gives the same sequence on every
 * platform, which replay and simulation depend on. Not for secrets.
 */
export class SeededRandom {
  #state: number;

  /**
   * Creates a generator from the safe integers `seed` and `stream`. Each stream of a seed is a
   * different sequence.
   */
  constructor(seed: number, stream = 0) {
    // Bitwise operators see only the low 32 bits of a number.
    this.#state = mix(mix(mix(seed) ^ highHalf(seed)) ^ stream ^ mix(highHalf(stream)));
  }

  /** An independent copy of this generator, which gives the same numbers from now on. */
  copy(): SeededRandom {
    return SeededRandom.at(this.#state);
  }

  /** A generator that continues where another one with this `state` was. */
  static at(state: number): SeededRandom {
    const random = new SeededRandom(0);
    random.#state = state;
    return random;
  }

  /**
   * The state of the generator, which determines all numbers to come: an integer in `[0, 2^32)`.
   */
  get state(): number {
    return this.#state;
  }

  /**
   * Returns the next number in `[0, 2^32)`. The generator is a counter that is passed through a
   * mixing function, so it has no bad states.
   */
  uint32(): number {
    this.#state = (this.#state + 0x9e3779b9) >>> 0;
    return mix(this.#state);
  }

  /** The next number in `[0, bound)`, for a `bound` of at least 1. */
  below(bound: number): number {
    return Math.floor((this.uint32() / 2 ** 32) * bound);
  }
}

/** The part of a safe integer above its low 32 bits. */
function highHalf(value: number): number {
  return Math.floor(value / 2 ** 32);
}

/** Spreads every bit of a 32-bit number over all 32. One to one. */
function mix(value: number): number {
  let x = value >>> 0;
  x = Math.imul(x ^ (x >>> 16), 0x21f0aaad);
  x = Math.imul(x ^ (x >>> 15), 0x735a2d97);
  return (x ^ (x >>> 15)) >>> 0;
}
