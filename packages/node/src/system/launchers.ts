// A platform stops a container by sending SIGTERM to its first process, and kills all others once that has
// ended. What the programs between it and the application make of the signal was found by trial:
//
// - A shell without a trap ignores it as the first process, and otherwise dies without passing it on.
// - npm, and pnpm up to version 10, wait only for their own child, which is the shell unless that has
//   replaced itself. Debian's `sh` does that only when it is told to, by `exec`.
// - Yarn 1 passes it on, and exits at once. Yarn 4 and pnpm 12 pass it on, and wait.
// - tini and dumb-init end with their own child.
import { inSection, RaftError, shown } from "@quorate/core";
import { contentOf } from "./machine.ts";
import { environmentVariable } from "./variables.ts";

/** A process that has started this one, itself or through others. */
export interface Launcher {
  readonly words: readonly string[];
  /** Whether it catches or ignores SIGTERM. A shell then has a trap, or is interactive. */
  readonly mindsSignal: boolean;
}

type Kind = "init" | "runner" | "shell" | "yarn-1" | "other";
type Variables = (name: string) => string | undefined;

const depthMax = 16;
/** The bit of SIGTERM in a mask of `/proc`. */
const termBit = 1 << 14;

/** Tells `warn` if this process is in a container whose SIGTERM will not let it leave its group. */
export function warnOfLostSignal(warn: (warning: RaftError) => void): void {
  const warning = lostSignalWarning(ownLaunchers(), environmentVariable);
  if (warning !== undefined) warn(warning);
}

/**
 * What to say about `launchers`, which begin with the first process. A supervisor, a terminal or a trap may
 * signal all its processes, so any program that is not known makes this return undefined. So does the first
 * process of a whole machine.
 */
export function lostSignalWarning(
  launchers: readonly Launcher[],
  variables: Variables,
): RaftError | undefined {
  const kinds = launchers.map((launcher) => kindOf(launcher, variables));
  const place = kinds.findIndex((kind) => kind === "shell" || kind === "yarn-1");
  const culprit = launchers[place];
  if (culprit === undefined || kinds.slice(0, place).includes("other")) return undefined;
  const hasRunner = kinds.includes("runner") || kinds.includes("yarn-1");
  // Below `npm start`, an unknown program is a wrapper such as tsx. Elsewhere it may be an editor or a test.
  const isService = hasRunner && variables("npm_lifecycle_event")?.startsWith("start") === true;
  if (kinds.includes("other") && !isService) return undefined;
  const isFirstShell = kinds[place] === "shell" && !kinds.slice(0, place).includes("runner");
  const script = isFirstShell ? "that shell" : "the script in package.json";
  const otherwise =
    kinds[place] === "yarn-1" ? "" : `, or put exec before the last command of ${script}`;
  return inSection(
    "an-instance-does-not-shut-down-gracefully",
    new RaftError(
      "invalid_options",
      "SIGTERM will not let this instance leave its group, since it runs below " +
        `${shown(culprit.words.join(" "))}, which does not forward the signal and wait. So every ` +
        "deploy kills the instance without a graceful shutdown. Let the container start node itself, " +
        `as with CMD ["node", "app.js"]${otherwise}`,
    ),
  );
}

function kindOf({ words, mindsSignal }: Launcher, variables: Variables): Kind {
  // npm has its whole title in the first word, and others are scripts of node.
  const [first = "", second = ""] = words.map((word) => word.replace(/^\S*\/| .*/gs, ""));
  const name = first === "node" ? second.replace(/\.[cm]?js$/, "") : first;
  const [, version] = /^\w+\/(\d+)/.exec(variables("npm_config_user_agent") ?? "") ?? [];
  if (/^(sh|ash|dash|bash)$/.test(name)) return mindsSignal ? "other" : "shell";
  if (/^(tini(-static)?|docker-init|dumb-init|catatonit|podman-init)$/.test(name)) return "init";
  if (name === "init" && variables("FLY_MACHINE_ID") !== undefined) return "init";
  if (name === "npm" || (name === "pnpm" && Number(version) <= 10)) return "runner";
  return name === "yarn" && version === "1" ? "yarn-1" : "other";
}

/** Empty unless they lead up to the first process, which those of `docker exec` do not. Only Linux tells. */
function ownLaunchers(): Launcher[] {
  const launchers: Launcher[] = [];
  let status = contentOf("/proc/self/status");
  while (launchers.length < depthMax) {
    const pid = /^PPid:\s*([1-9]\d*)$/m.exec(status)?.[1];
    if (pid === undefined) return [];
    status = contentOf(`/proc/${pid}/status`);
    const masks = Array.from(status.matchAll(/^Sig(?:Ign|Cgt):\s*\w*(\w{4})$/gm));
    launchers.unshift({
      words: contentOf(`/proc/${pid}/cmdline`).split("\0").filter(Boolean),
      mindsSignal: masks.some(([, low = ""]) => (Number.parseInt(low, 16) & termBit) !== 0),
    });
    if (pid === "1") return launchers;
  }
  return [];
}
