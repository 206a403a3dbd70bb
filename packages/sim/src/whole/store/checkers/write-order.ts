import type { RawWritten } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";

/** A write that has succeeded. `number` counts the calls. */
interface Success extends Pick<RawWritten, "index" | "revision"> {
  readonly number: number;
  readonly name: string;
}

/** I31 for stores: the writes of one member that succeed take effect in the order of their calls. */
export class WriteOrderChecker {
  readonly #successes = new WeakMap<object, Success[]>();
  #callCount = 0;

  /** A write is made at `member`. Returns the function to call if that write succeeds. */
  called(member: object, name: string): (written: RawWritten) => void {
    const number = ++this.#callCount;
    const successes = this.#successes.get(member) ?? [];
    this.#successes.set(member, successes);
    return ({ index, revision }) => {
      const success = { number, name, index, revision };
      for (const other of successes) {
        if (other.number < number) checkPair(other, success);
        else checkPair(success, other);
      }
      successes.push(success);
    };
  }
}

function checkPair(earlier: Success, later: Success): void {
  // Writes that share an entry differ only in their revisions.
  if ((later.index - earlier.index || later.revision - earlier.revision) >= 0) return;
  const what = `${later.name} takes effect at ${later.index}`;
  throw new Violation(
    "I31",
    `${what}, before the earlier call ${earlier.name} at ${earlier.index}`,
  );
}
