// What other packages of this repository need besides index.ts. It is no part of `quorate/runtime`.
export { isPromiseLike } from "./api/state-machine.ts";
export { type ArgumentSchema, issuesText } from "./options/schema.ts";
export { CallDeadline } from "./time/call-deadline.ts";
