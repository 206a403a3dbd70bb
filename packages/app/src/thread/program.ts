import { createRequire } from "node:module";

// A thread cannot run TypeScript, so the source borrows the text that scripts/bundle/embedded.ts has made
// from main.ts. In the bundle, that text takes the place of this module.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it is this very module
const bundled = createRequire(import.meta.url)("../../../../dist/store-program.cjs") as {
  readonly storeProgram: string;
};

/** What the store's thread evaluates. */
export const storeProgram: string = bundled.storeProgram;
