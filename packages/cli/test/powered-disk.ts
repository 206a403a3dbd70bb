import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, realpathSync, truncateSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { outputOf } from "../../../scripts/child.ts";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";

/** The file systems on which the log is written past the page cache. */
export type FileSystem = "ext4" | "xfs";

/** XFS needs 300 MB. The image is sparse. */
const imageBytes = 512 * 2 ** 20;

/**
 * A real file system in an image on a loop device, whose power can fail. It then loses all that the kernel has
 * not passed to the device. The device has no cache of its own that it could lose.
 *
 * The image is mounted in a namespace of mounts that one process holds, and the mount and the loop device are
 * gone with that process. A command finds the disk if it is run `within`. The commands that mount and shut down
 * the image need the real root.
 */
export class PoweredDisk {
  /** Where it is mounted, as those see it who have entered. */
  readonly path: string;
  readonly #kind: FileSystem;
  readonly #image: string;
  readonly #holder: Subprocess;

  private constructor(path: string, kind: FileSystem, image: string, holder: Subprocess) {
    this.path = path;
    this.#kind = kind;
    this.#image = image;
    this.#holder = holder;
  }

  /** Makes an empty one for the test that runs. Its power is off. */
  static async create(kind: FileSystem): Promise<PoweredDisk> {
    needs("user namespaces");
    needs("root, loop devices, mkfs and eatmydata");
    const processes = testProcesses();
    const [image, above] = [
      join(realpathSync(processes.directory()), "image"),
      processes.directory(),
    ];
    writeFileSync(image, "");
    truncateSync(image, imageBytes);
    await outputOf(`/sbin/mkfs.${kind}`, ["-q", image]);
    // While the image is not mounted, the path leads to this tmpfs, and never to a disk of the machine.
    const script = 'mount -t tmpfs tmpfs "$0" && mkdir "$0/disk" && echo ready && exec cat';
    const namespaces = ["--user", "--map-root-user", "--mount"];
    const holder = processes.start("unshare", [...namespaces, "sh", "-c", script, above], {
      input: "open",
    });
    await holder.printed(/^ready$/m);
    return new PoweredDisk(join(above, "disk"), kind, image, holder);
  }

  /** The words before those of a command that is to find it. */
  get within(): readonly string[] {
    const { pid } = this.#holder;
    return ["nsenter", `--target=${pid}`, "--user", "--mount", "--preserve-credentials"];
  }

  /** Mounts the image, which replays its journal. */
  async powerOn(): Promise<void> {
    // By default, ext4 would commit every five seconds, and so could hide a missing sync.
    const options = this.#kind === "ext4" ? "loop,commit=600" : "loop";
    await this.#runAsRoot("mount", "-t", this.#kind, "-o", options, this.#image, this.path);
  }

  /**
   * Shuts the file system down without flushing its journal or its data, as xfstests does to imitate a power
   * failure. Every later call on it fails. Rejects, and does nothing, unless the image is mounted at `path`.
   */
  async cutPower(): Promise<void> {
    const top = await open(join(`/proc/${this.#holder.pid}/root`, this.path));
    try {
      if (imageOf((await top.stat()).dev) !== this.#image) {
        throw new Error(`${this.path} is not on the image ${this.#image}, and is not shut down`);
      }
      // On a wrong file system, this would stop the machine. So the command gets the very descriptor that
      // was checked, as its input, and no path that could lead elsewhere by now.
      const child = spawn("/sbin/xfs_io", ["-x", "-c", "shutdown", "/proc/self/fd/0"], {
        stdio: [top.fd, "ignore", "pipe"],
      });
      const [errors] = await Promise.all([
        child.stderr && text(child.stderr),
        once(child, "close"),
      ]);
      if (child.exitCode !== 0 || errors !== "") throw new Error(`xfs_io has failed: ${errors}`);
    } finally {
      await top.close();
    }
  }

  /** Unmounts the image, which empties the page cache. No process may have a file on it open. */
  async unmount(): Promise<void> {
    await this.#runAsRoot("umount", this.path);
  }

  async #runAsRoot(...command: string[]): Promise<void> {
    if (!this.#holder.isRunning) throw new Error("the namespace of the disk is gone");
    await outputOf("nsenter", [`--target=${this.#holder.pid}`, "--mount", ...command]);
  }
}

/** The path of the file behind a loop device, given the device's number. Undefined for any other device. */
function imageOf(device: number): string | undefined {
  // Linux keeps the low byte of the minor number below the twelve bits of the major one, and the rest above.
  const [major, minor] = [(device >>> 8) & 0xfff, (device & 0xff) | ((device >>> 20) << 8)];
  const path = `/sys/dev/block/${major}:${minor}/loop/backing_file`;
  return existsSync(path) ? readFileSync(path, "utf8").trimEnd() : undefined;
}
