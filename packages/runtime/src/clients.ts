/** What programs need that talk to a group without being part of it. They start faster without the rest. */
export { isSignal, whenAborted } from "./options/abort-signal.ts";
export { checkCallOptions } from "./options/call.ts";
export { explainGroup } from "./explain/group.ts";
export type { Finding, Severity } from "./api/finding.ts";
export type { MemberOrNew } from "./api/member-wish.ts";
export { Names } from "./network/names.ts";
export { Attempts } from "./sessions/attempts.ts";
export { SequenceWindow } from "./sessions/sequence-window.ts";
export { encodeSessionCommand } from "./sessions/command.ts";
export { onceKeyBytesMax } from "./sessions/limits.ts";
