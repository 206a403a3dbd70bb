/** A change that breaks a program of the last release on purpose. */
export interface Break {
  /** The file and any line of the program, as a failure names them: `docs/guides/store.md:12`. */
  readonly program: string;
  /** Words of the upgrade step, which must stand in the changelog's section "Unreleased". */
  readonly changelog: string;
  /**
   * The upgrade step, as a text of the program and what replaces it everywhere. It may also change a comment
   * `// => TEXT`. Leave it out only if no step can save the program, which is then neither compiled nor run.
   */
  readonly edit?: readonly [from: string, to: string];
}

/** An entry that is not needed fails the long test. `npm run release` empties this list. */
export const breaks: readonly Break[] = [
  {
    program: "examples/sqlite/server.ts:1",
    changelog: "add the option `allowsGroup`",
    edit: ["handler(host, { access })", "handler(host, { access, allowsGroup: () => true })"],
  },
];
