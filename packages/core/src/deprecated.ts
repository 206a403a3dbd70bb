// Released names that `quorate/core` keeps for the programs that use them. Nothing new joins them.

/** @deprecated Internal to Quorate: do not use it. */
export { assert, at, unreachable } from "./assert.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { shown } from "./shown.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { ascending } from "./conf-state.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { isSafe } from "./ids.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { completeOptions } from "./complete-options.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { entryMemoryBytes, isUpToDate } from "./entry.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { committedIndex, voteResult, type VoteResult, quorum } from "./quorum.ts";
