import { createRequire } from "node:module";

// Only what runs from source runs this. In the bundle, scripts/bundle/embedded.ts puts the text in its place.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it is this very module
const bundled = createRequire(import.meta.url)("../../../dist/packed-page.cjs") as {
  readonly packedPage: string;
};

/** The texts of the dashboard's files by their paths: JSON, compressed with Brotli, in Base64. */
export const packedPage: string = bundled.packedPage;
