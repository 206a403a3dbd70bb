import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { outputOf } from "../child.ts";
import { newestLts } from "../platforms/runtimes.ts";
import type { ProcessGroup } from "../processes/group.ts";
import { root } from "../tree.ts";
import { debianProgram } from "./programs.ts";

// A check of a real platform has two programs. Its `main.ts` fetches what the platform needs, fills a folder,
// and calls `runConfined` with its `inside.ts`, which starts the platform and tries Quorate on it.
//
// These conditions protect the machine, and every check must keep them:
//
// - The platform runs as users who have no rights on the machine. So it can create no cgroup and change no
//   setting, and limits on memory and processors are not enforced.
// - Its network reaches nothing else, and it gets none of the caller's variables but those named below.
// - All its processes end with the first one, which ends with the caller.

/** The root of the namespaces is this user on the machine, and their other users follow it. */
const firstUser = 100_000;
const userCount = 65_536;

/** Where the namespaces have the repository, whose own path may lead through a private folder. */
const repository = "/run/repository";

/** The variables that name a copy of a program, as `condaProgram` reads them. */
const passedOn = /^[A-Z_]+_BIN$/;

/**
 * This waits until its users are mapped. The kernel forgets the signal for a parent's death when a process
 * gains capabilities, so that signal is asked for afterwards.
 */
const enter = `
echo unmapped
read -r _
exec setpriv --pdeathsig KILL \\
  unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc "$@"`;

/** Commands for a shell in new namespaces, after which `/sys` describes their own network. */
export const mountOwnSys = `
mount -t sysfs sysfs /run/sys
mount --rbind /sys/fs/cgroup /run/sys/fs/cgroup
mount --move /run/sys /sys`;

/** This begins in the repository. */
const furnish = `
mount -t tmpfs tmpfs /run
mkdir ${repository} /run/sys
mount --no-canonicalize --rbind . ${repository}
${mountOwnSys}
ip link set lo up
cd "$HOME"
exec "$@"`;

/** What runs in the namespaces. */
export interface Confined {
  /** A module of the scripts. It finds all that `installed` has fetched before, and can fetch nothing. */
  readonly module: URL;
  readonly args?: readonly string[];
  /** Its working directory and home, from `ProcessGroup.directory`. All in it is given to the new root. */
  readonly folder: string;
  /** Folders that come first on its `PATH`. */
  readonly path?: readonly string[];
  /** Called with each line of its output. */
  readonly print: (line: string) => void;
}

/** Throws unless this process may start namespaces with many users. Call it before fetching anything. */
export function demandRoot(): void {
  if (process.platform === "linux" && process.getuid?.() === 0) return;
  throw new Error(
    "the checks of real platforms need Linux, and root in order to map the users of a namespace. Run them with sudo",
  );
}

/**
 * Runs a module with Node.js 26 as the root of new namespaces, which have a loopback interface and an empty
 * `/run`. Resolves with whether it has succeeded, once all processes in them have ended.
 */
export async function runConfined(
  processes: ProcessGroup,
  { module, args = [], folder, path = [], print }: Confined,
): Promise<boolean> {
  demandRoot();
  // Container runtimes leave orphans to the first process, and Node.js would not reap them.
  const init = await debianProgram("tini", "tini-static");
  const node = await newestLts.program();
  const user = String(firstUser);
  await outputOf("chown", ["--recursive", "--no-dereference", `${user}:${user}`, folder]);
  const first = processes.start(
    "setpriv",
    [
      ...["--reuid", user, "--regid", user, "--clear-groups", "unshare", "--user"],
      ...["sh", "-ec", enter, "sh", "sh", "-ec", furnish, "sh"],
      ...[within(init), "--", within(node), within(fileURLToPath(module)), ...args],
    ],
    {
      cwd: root,
      inherits: (name) => passedOn.test(name),
      env: {
        HOME: folder,
        PATH: [...path.map(within), "/usr/sbin", "/usr/bin", "/sbin", "/bin"].join(":"),
      },
      input: "open",
      keptBytes: 10_000,
    },
  );
  await first.printed(/^unmapped\n/m, 60_000);
  for (const map of ["uid_map", "gid_map"]) {
    writeFileSync(`/proc/${first.pid}/${map}`, `0 ${firstUser} ${userCount}\n`);
  }
  for (const stream of ["stdout", "stderr"] as const) first.onLine(stream, print);
  first.write("\n");
  first.endInput();
  return (await first.exited).status === 0;
}

/** The path that a file of this machine has in the namespaces. */
function within(path: string): string {
  return path.startsWith(root) ? join(repository, relative(root, path)) : path;
}
