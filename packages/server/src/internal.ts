// What other packages of this repository need besides index.ts. It is no part of `quorate/server`.
export { errorAnswer, type HttpAnswer, sendAnswer } from "./http/answer.ts";
export { checkHost } from "./http/admission/host.ts";
export { parseTokens } from "./http/admission/tokens.ts";
export { loadPageFiles } from "./http/page-files.ts";
export { HttpPage } from "./http/page.ts";
export { methodNotAllowed } from "./http/refusal.ts";
export { version } from "./version.ts";
