// What other packages of this repository need besides index.ts. It is no part of `quorate/core`.
export { hexOf, joinChunks, sameBytes, viewOf } from "./bytes.ts";
export { idOf } from "./entry.ts";
export { hasCode, isDiskFull, messageOf } from "./errors.ts";
