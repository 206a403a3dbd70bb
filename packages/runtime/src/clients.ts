// `quorate/runtime/clients` is only there for the programs that use it. Nothing new joins it.

/** @deprecated Import it from `quorate/runtime`. */
export { explainGroup } from "./explain/group.ts";
/** @deprecated Import it from `quorate/runtime`. */
export type { Finding, Severity } from "./api/finding.ts";
/** @deprecated Import it from `quorate/runtime`. */
export type { MemberOrNew } from "./api/member-wish.ts";
/** @deprecated Import it from `quorate/runtime`. */
export { encodeSessionCommand } from "./sessions/command.ts";
/** @deprecated Import it from `quorate/runtime`. */
export { onceKeyBytesMax } from "./sessions/limits.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { isSignal, whenAborted } from "./options/abort-signal.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { checkCallOptions } from "./options/call.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { Names } from "./network/names.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { Attempts } from "./sessions/attempts.ts";
/** @deprecated Internal to Quorate: do not use it. */
export { SequenceWindow } from "./sessions/sequence-window.ts";
