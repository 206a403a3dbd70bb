import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../tree.ts";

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
    if (
      !license
        .replace(/^\((.*)\)$/, "$1")
        .split(" AND ")
        .every((one) => permissive.has(one))
    ) {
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

/** Libraries without a licence file, and the files of theirs that begin with its notices instead. */
const noticesInSource: Readonly<Record<string, readonly string[]>> = {
  "@bufbuild/protobuf": ["dist/esm/index.js", "dist/esm/wire/varint.js"],
};

/** `library`, with the notices from its source if that is where it has them. */
export function withNotices(library: Library): Library {
  const heads = noticesInSource[library.name]?.map((path) => {
    const source = readFileSync(join(root, "node_modules", library.name, path), "utf8");
    return /^(\/\/.*\n)*/.exec(source)?.[0].replace(/^\/\/ ?/gm, "") ?? "";
  });
  return heads === undefined ? library : { ...library, licenseText: heads.join("\n") };
}
