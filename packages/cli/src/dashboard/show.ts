import { mkdir, readdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { punctuated } from "@quorate/core";
import { type Address, formatAddress } from "@quorate/node";
import { loadPageFiles } from "@quorate/server/internal";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { openBrowser } from "./browser.ts";
import { startPageServer } from "./page-server.ts";

/** What to show, and where. */
export interface ShowOptions {
  /** @default 127.0.0.1, and a port that the system picks */
  readonly http?: Address | undefined;
  readonly open: boolean;
  /** A flight record or a scenario for the page to open. */
  readonly file?: { readonly path: string; readonly bytes: Uint8Array };
  /** Further parts of the link after its `#`; those without a value are left out. */
  readonly view?: Readonly<Record<string, string | number | undefined>>;
}

/** Serves the dashboard without a group, and prints its link. Resolves with the exit status at a signal. */
export async function showPage({ http, open, file, view }: ShowOptions): Promise<number> {
  const address = http ?? { host: "127.0.0.1", port: 0 };
  const server = await startPageServer(address, file?.bytes).catch((error: unknown) => {
    if (!(error instanceof Error && "syscall" in error)) throw error;
    throw new CommandError(`cannot listen on ${formatAddress(address)}: ${error.message}`);
  });
  const stopped = new Promise((resolve) => {
    process.once("SIGINT", resolve).once("SIGTERM", resolve);
  });
  const parts = Object.entries({ file: file && basename(file.path), ...view }).flatMap(
    ([name, value]) => (value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`]),
  );
  const link = parts.length === 0 ? server.url : `${server.url}#${parts.join("&")}`;
  process.stdout.write(`The dashboard is at ${link}\nCtrl-C stops serving it.\n`);
  if (open) {
    const port = new URL(server.url).port || "80";
    openBrowser(link, (reason) => {
      process.stdout.write(
        `No browser was opened: ${punctuated(reason)} Open the link yourself.\n` +
          `From another machine, forward the port first: ssh -L ${port}:127.0.0.1:${port} HOST\n`,
      );
    });
  }
  await stopped;
  await server.close();
  return exitStatus.ok;
}

/** Writes the dashboard as static files into `folder`, which must be empty or missing. */
export async function writePage(folder: string): Promise<number> {
  const files = await loadPageFiles("none");
  try {
    await mkdir(folder, { recursive: true });
    if ((await readdir(folder)).length > 0) {
      throw new CommandError(`--out: ${folder} is not empty; remove it, or name another`);
    }
    for (const [path, bytes] of files) {
      await mkdir(dirname(join(folder, path)), { recursive: true });
      await writeFile(join(folder, path), bytes);
    }
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error)) throw error;
    throw new CommandError(`--out: ${error.message}`);
  }
  process.stdout.write(
    `Wrote ${files.size} files to ${folder}. Any web server can serve them, below any path.\n`,
  );
  return exitStatus.ok;
}
