import { isSafe, RaftError, shownForNumber } from "@quorate/core";
import type { ChangeOptions } from "../api/replica.ts";

/** Throws `invalid_argument` if `options` have an `ifIndex` that is no index, even one that is undefined. */
export function checkIfIndex(options: Pick<ChangeOptions, "ifIndex">): void {
  if (!("ifIndex" in Object(options)) || isSafe(options.ifIndex)) return;
  throw new RaftError(
    "invalid_argument",
    `ifIndex must be an index: got ${shownForNumber(options.ifIndex)}`,
  );
}
