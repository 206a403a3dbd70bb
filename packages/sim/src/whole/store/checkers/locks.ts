import { Violation } from "../../../checking/checker.ts";

/** One that was given a lock, or the lead. */
export interface Holder {
  readonly fence: number;
  /** Whether its process lives, and its signal has not aborted. */
  believes(): boolean;
  /** Whether it has lost its key in a way that no lock can foresee: by hand, or by wild clocks. */
  isExempt(): boolean;
}

/** I22: no more than `holders` believe that they hold one lock, and fences grow. */
export class LockChecker {
  readonly #holders: number;
  readonly #admitted: Holder[] = [];

  constructor(holders: number) {
    this.#holders = holders;
  }

  admitted(holder: Holder): void {
    if (!counts(holder)) return;
    const { fence } = holder;
    const others = this.#admitted.filter(counts).map((other) => other.fence);
    if (others.length >= this.#holders) {
      throw new Violation(
        "I22",
        `the holder with fence ${fence} is let in beside ${others.join()}`,
      );
    }
    // Those that share a semaphore may hear of it in any order.
    const rival = this.#admitted.find((other) =>
      this.#holders === 1 ? other.fence >= fence : other.fence === fence,
    );
    if (rival !== undefined) throw new Violation("I22", `fence ${fence} follows ${rival.fence}`);
    this.#admitted.push(holder);
  }
}

function counts(holder: Holder): boolean {
  return holder.believes() && !holder.isExempt();
}

/** I22: a store whose calls have ended, and that has stopped writing, renews the lease of none of `keys`. */
export function checkLeftovers(
  keys: readonly { readonly key: string; readonly lease: string }[],
  renewed: readonly string[],
): void {
  const left = keys.find(({ lease }) => renewed.includes(lease));
  if (left !== undefined) {
    throw new Violation("I22", `${left.key} is left on a lease that lives on`);
  }
}
