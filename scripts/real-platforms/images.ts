import { createHash } from "node:crypto";
import {
  chmodSync,
  chownSync,
  cpSync,
  createReadStream,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { outputOf } from "../child.ts";
import { modulesOf, npm11 } from "../install/npm.ts";
import { newestLts } from "../platforms/runtimes.ts";
import { debianProgram } from "./programs.ts";

// The checks use no registry of images. They write archives, which `docker load` and `ctr images import` read.

/** An image, with one layer for each folder. Its files keep their owners and modes. */
export interface Image {
  readonly names: readonly string[];
  readonly layers: readonly string[];
  /** How a container starts, in the words of the OCI's specification. */
  readonly config: {
    readonly Env?: readonly string[];
    readonly Entrypoint?: readonly string[];
    readonly Cmd?: readonly string[];
    readonly WorkingDir?: string;
  };
}

/** Writes the archive of an image to the file at `path`. */
export async function writeImage(path: string, { names, layers, config }: Image): Promise<void> {
  using scratch = mkdtempDisposableSync(`${path}-`);
  const folder = scratch.path;
  const files = layers.map((_, index) => `${index}.tar`);
  const digests: string[] = [];
  for (const [index, layer] of layers.entries()) {
    const file = join(folder, `${index}.tar`);
    await outputOf("tar", ["--create", "--numeric-owner", "--file", file, "."], {
      folder: layer,
    });
    const digest = createHash("sha256");
    await pipeline(createReadStream(file), digest);
    digests.push(`sha256:${digest.digest("hex")}`);
  }
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  const rootfs = { type: "layers", diff_ids: digests };
  const descriptions = {
    "config.json": { architecture, os: "linux", config, rootfs },
    "manifest.json": [{ Config: "config.json", RepoTags: names, Layers: files }],
  };
  for (const [name, json] of Object.entries(descriptions)) {
    writeFileSync(join(folder, name), JSON.stringify(json));
  }
  const members = [...Object.keys(descriptions), ...files];
  await outputOf("tar", ["--create", "--file", path, ...members], { folder });
}

/**
 * Fills the new folder `layer`, and resolves with a stand-in for `node:26-slim`. Like that image, it has
 * Node.js 26 and npm 11 in `/usr/local`, dash as `sh`, and the user `node` with the id 1000. Its C library is
 * this machine's, its other commands are those of BusyBox, and it has no entry point.
 */
export async function baseImage(layer: string): Promise<Image> {
  const at = (path: string): string => join(layer, path);
  const home = "home/node";
  for (const folder of ["bin", "etc", home, "root", "tmp", "usr/bin", "usr/local/bin"]) {
    mkdirSync(at(folder), { recursive: true });
  }
  chmodSync(at("tmp"), 0o1777);
  chmodSync(at("root"), 0o700);
  chownSync(at(home), 1000, 1000);
  const users = `root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/${home}:/bin/sh\n`;
  writeFileSync(at("etc/passwd"), users);
  writeFileSync(at("etc/group"), "root:x:0:\nnode:x:1000:\n");
  writeFileSync(at("etc/nsswitch.conf"), "hosts: files dns\n");

  await addProgram(layer, await newestLts.program(), "usr/local/bin/node");
  await addProgram(layer, await debianProgram("dash", "dash"), "bin/sh");
  const busybox = await debianProgram("busybox-static", "busybox");
  cpSync(busybox, at("bin/busybox"));
  for (const name of (await outputOf(busybox, ["--list"])).trim().split("\n")) {
    if (!existsSync(at(`bin/${name}`))) symlinkSync("busybox", at(`bin/${name}`));
  }
  symlinkSync("/bin/busybox", at("usr/bin/env"));

  const npm = join(await modulesOf(npm11), "npm");
  cpSync(npm, at("usr/local/lib/node_modules/npm"), { recursive: true, verbatimSymlinks: true });
  for (const name of ["npm", "npx"]) {
    symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, at(`usr/local/bin/${name}`));
  }
  const config = { Env: ["PATH=/usr/local/bin:/usr/bin:/bin"], Cmd: ["node"] };
  return { names: ["node:26-slim"], layers: [layer], config };
}

/** Copies `program` to `path` in a layer, and the shared libraries that it loads to where it finds them. */
export async function addProgram(layer: string, program: string, path: string): Promise<void> {
  cpSync(program, join(layer, path), { dereference: true });
  for (const library of (await outputOf("ldd", [program])).match(/\/\S+/g) ?? []) {
    // Native modules, such as the bundler's, also load a part of the C library that Node.js does not.
    for (const part of new Set([library, library.replace(/\/libc\.so\.6$/, "/librt.so.1")])) {
      // An image has no cache of the loader, which therefore searches only the system's own folders.
      const place = /^(\/usr)?\/lib/.test(part) ? part : join("usr/lib", basename(part));
      cpSync(part, join(layer, place), { dereference: true });
    }
  }
}
