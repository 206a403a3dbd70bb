/** The arguments for Node.js that run `program` as a process whose memory or start is measured. */
export function measured(program: URL | string): readonly (URL | string)[] {
  return [new URL("without-stripper.mjs", import.meta.url), program];
}
