/** A library of which the bundle contains code. */
export interface Library {
  readonly name: string;
  readonly version: string;
  /** The SPDX name of its licence. */
  readonly license: string;
  readonly licenseText: string;
}

/** Licences that ask for no more than their notice. */
const permissive = new Set(["MIT", "ISC", "Apache-2.0", "BSD-2-Clause", "BSD-3-Clause"]);

/** The page with the licences of `libraries`. Throws if one of them may not be passed on like this. */
export function noticesOf(libraries: readonly Library[]): string {
  const firstWith = new Map<string, string>();
  const sections = libraries.map(({ name, version, license, licenseText }) => {
    if (!permissive.has(license)) {
      throw new Error(`cannot bundle ${name}: its licence is "${license}"`);
    }
    if (licenseText.trim() === "") throw new Error(`cannot bundle ${name}: it has no licence file`);
    const text = licenseText.trim().replace(/^ +/gm, "");
    const first = firstWith.get(text);
    if (first === undefined) firstWith.set(text, name);
    const body = first === undefined ? text : `The same text as for ${first}, above.`;
    return `## ${name} ${version} (${license})\n\n${body}\n`;
  });
  return [
    "# Notices\n\nThis package contains code of the following libraries.\n",
    ...sections,
  ].join("\n");
}
