import { execFile } from "node:child_process";
import { rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";

const exec = promisify(execFile);

/**
 * A file system of its own and of a given size, in memory, for the processes of one test. Needs no rights:
 * it is mounted in a namespace of mounts that one process holds, and is gone with it. A command finds it if
 * it is run `within`.
 */
export class SmallDisk {
  /** Where it is mounted, as those see it who have entered. */
  readonly path: string;
  readonly #holder: Subprocess;

  private constructor(path: string, holder: Subprocess) {
    this.path = path;
    this.#holder = holder;
  }

  /** Mounts one with space for `bytes`, for the test that runs. Throws if this system lets nobody do that. */
  static async mount(bytes: number): Promise<SmallDisk> {
    needs("user namespaces");
    const processes = testProcesses();
    const path = processes.directory();
    const script = `mount -t tmpfs -o size=${bytes} tmpfs ${path} && echo mounted && exec sleep infinity`;
    const holder = processes.start("unshare", [
      "--user",
      "--map-root-user",
      "--mount",
      "sh",
      "-c",
      script,
    ]);
    await holder.printed(/^mounted$/m).catch((cause: unknown) => {
      throw new Error("this test needs a small disk, and none can be mounted", { cause });
    });
    return new SmallDisk(path, holder);
  }

  /** The words before those of a command that is to find it. */
  get within(): readonly string[] {
    const { pid } = this.#holder;
    return ["nsenter", `--target=${pid}`, "--user", "--mount", "--preserve-credentials"];
  }

  /** Takes all the space that is left but for `leftBytes`, as somebody else's files do. */
  async fill(leftBytes = 0): Promise<void> {
    const { bavail, bsize } = await statfs(this.#outside("."));
    await writeFile(
      this.#outside("ballast"),
      new Uint8Array(Math.max(0, bavail * bsize - leftBytes)),
    );
  }

  /** Gives it back. */
  async free(): Promise<void> {
    await rm(this.#outside("ballast"));
  }

  /** Makes the disk larger. */
  async enlarge(bytes: number): Promise<void> {
    const [command = "", ...words] = this.within;
    await exec(command, [...words, "mount", "-o", `remount,size=${bytes}`, this.path]);
  }

  /** Leaves no space, like `fill`, but without the memory that the files of others would take. */
  async shrinkToFit(): Promise<void> {
    // The system refuses a size that files have outgrown meanwhile.
    await until("the disk has shrunk", async () => {
      const { blocks, bfree, bsize } = await statfs(this.#outside("."));
      return this.enlarge((blocks - bfree) * bsize).then(
        () => true,
        () => false,
      );
    });
  }

  /** A file on the disk as seen from here. */
  #outside(name: string): string {
    return join(`/proc/${this.#holder.pid}/root`, this.path, name);
  }
}
