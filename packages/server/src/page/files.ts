import { promisify } from "node:util";
import { brotliDecompress } from "node:zlib";

/** The files of the dashboard, by their paths from the page: `index.html`, `assets/…`. */
export type PageFiles = ReadonlyMap<string, Uint8Array>;

/** Whether the server of the page is a node of a group, an application that has mounted it, or neither. */
export type PageGroup = "here" | "mounted" | "none";

/** Unpacks the files. They are in a module, so an application that is bundled has them too. */
export async function loadPageFiles(group: PageGroup): Promise<PageFiles> {
  const { packedPage } = await import("../packed-page.ts");
  const json = await promisify(brotliDecompress)(Buffer.from(packedPage, "base64"));
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- it is part of this package
  const texts = JSON.parse(json.toString()) as Readonly<Record<string, string>>;
  const files = new Map<string, Uint8Array>();
  for (const [path, text] of Object.entries(texts)) {
    files.set(path, Buffer.from(path === "index.html" ? withGroup(text, group) : text));
  }
  return files;
}

function withGroup(html: string, group: PageGroup): string {
  return html.replace(/(?<=name="quorate-group" content=")none/, group);
}
