// Sockets that are files in a directory.
import { existsSync } from "node:fs";
import fs from "node:fs/promises";
import type net from "node:net";
import { join, relative, resolve } from "node:path";
import { temporaryDirectory } from "../system/machine.ts";
import { unlessRefused } from "../system/unless-refused.ts";

/** The shortest limit for the path of a socket on any system that Node.js supports (macOS). */
const socketPathBytesMax = 103;

/** A path to the contents of a directory that is short enough for a socket. */
export interface ShortPath {
  readonly path: string;
  close(): Promise<void>;
}

/**
 * The directory itself or, since the path of a socket must be short, another way to it: on Linux its
 * open file, which needs no place anywhere, and elsewhere a symbolic link from a temporary directory.
 */
export async function openShortPath(directory: string, nameBytesMax: number): Promise<ShortPath> {
  const fits = (path: string): boolean => isShort(path, nameBytesMax);
  if (fits(directory)) return { path: directory, close: async () => {} };
  if (process.platform === "linux") {
    const opened = await fs.open(directory);
    const path = `/proc/self/fd/${opened.fd}`;
    if (unlessRefused(() => existsSync(path)) === true) {
      return { path, close: () => opened.close() };
    }
    await opened.close();
  }
  const usual = temporaryDirectory() ?? "/tmp";
  const base = fits(join(usual, "q-123456", "d")) ? usual : "/tmp";
  const temporary = await fs.mkdtemp(join(base, "q-")).catch(() => fs.mkdtemp("/tmp/q-"));
  const path = join(temporary, "d");
  const close = (): Promise<void> => fs.rm(temporary, { recursive: true, force: true });
  try {
    await fs.symlink(resolve(directory), path);
  } catch (error) {
    await close();
    throw error;
  }
  return { path, close };
}

/**
 * The path to `directory` from the working directory, if that is short enough. It needs no permissions beyond
 * the directory, but is wrong if the application changes its working directory while the path is in use.
 */
export function relativeShortPath(directory: string, nameBytesMax: number): ShortPath | undefined {
  const path = unlessRefused(() => relative(process.cwd(), directory));
  return path !== undefined && isShort(path, nameBytesMax)
    ? { path, close: async () => {} }
    : undefined;
}

function isShort(path: string, nameBytesMax: number): boolean {
  return Buffer.byteLength(path) + 1 + nameBytesMax <= socketPathBytesMax;
}

/** Listens in this very process, even in a worker of `node:cluster`, without keeping the process alive. */
export function listenAtPath(server: net.Server, path: string): Promise<void> {
  return new Promise((done, fail) => {
    server.once("error", fail);
    server.listen({ path, exclusive: true }, () => {
      server.off("error", fail);
      // Any error from now on concerns the connection of one visitor, not the server.
      server.on("error", () => {});
      server.unref();
      done();
    });
  });
}
