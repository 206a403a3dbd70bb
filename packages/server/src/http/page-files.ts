import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import { brotliDecompress } from "node:zlib";
import { ApiError } from "@quorate/client";

/** The files of the dashboard, by their paths from the page: `index.html`, `assets/…`. */
export type PageFiles = ReadonlyMap<string, Uint8Array>;

/** Whether the server of the page is a node of a group, an application that has mounted it, or neither. */
export type PageGroup = "here" | "mounted" | "none";

/** What scripts/bundle/dashboard.ts has packed. */
interface Packed {
  readonly texts: Readonly<Record<string, string>>;
  /** The modules beside it that the page's worker imports. */
  readonly shared: readonly string[];
}

/** Loads the files from the package. Rejects with `not_found` if this code was taken out of it. */
export async function loadPageFiles(group: PageGroup): Promise<PageFiles> {
  try {
    const folder = join(createRequire(import.meta.url).resolve("quorate/package.json"), "../dist");
    const json = await promisify(brotliDecompress)(await readFile(join(folder, "dashboard.br")));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it is part of this package
    const { texts, shared } = JSON.parse(json.toString()) as Packed;
    const files = new Map<string, Uint8Array>();
    for (const [path, text] of Object.entries(texts)) {
      files.set(path, Buffer.from(path === "index.html" ? withGroup(text, group) : text));
    }
    for (const name of shared) files.set(`assets/${name}`, await readFile(join(folder, name)));
    return files;
  } catch (cause) {
    const reason = cause instanceof Error && "code" in cause ? ` (${String(cause.code)})` : "";
    throw new ApiError(
      "not_found",
      `the dashboard's files cannot be read${reason}: they are in the package quorate, ` +
        "which must be installed where this program runs",
      { cause },
    );
  }
}

function withGroup(html: string, group: PageGroup): string {
  return html.replace(/(?<=name="quorate-group" content=")none/, group);
}
