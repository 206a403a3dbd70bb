import { platforms } from "../platforms/stages.ts";
import { isWithin, testFolders } from "../suite/projects.ts";
import type { Tool } from "./tools.ts";

/** A stage of a tier, which is one command. */
export interface TierStage {
  readonly name: string;
  /**
   * The `build` comes first. Then three lanes run side by side, each one stage at a time. A stage that
   * `waits` uses real processes or the real clock, and so do those `beside` it. A stage that only
   * `computes` has a lower priority, and takes the time that those leave. Those that run `alone` come last.
   */
  readonly lane: "build" | "waits" | "beside" | "computes" | "alone";
  readonly command: readonly string[];
  /** This ends a stage that hangs, so it is several times what the stage takes on two cores. */
  readonly deadlineMinutes: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly needs?: readonly Tool[];
}

/**
 * `.ci/run` runs the first tier, and `npm run test:all` the second. The special checks run when their subject
 * changes, and before a release.
 */
export type Tiers = Readonly<Record<"first" | "second" | "special", readonly TierStage[]>>;

/** The stages of long tests. A file belongs to the first stage that matches it. */
const longTests = {
  upgrades: /^packages\/cli\/test\/e2e\/upgrade.*\.long\./,
  package: /^scripts\/install\//,
  /** These tests demand rates, measure a process, or keep seven members quiet, so nothing runs beside them. */
  "slow-network": /\/(slow-network[^/]*|app\/test\/service|footprint|database-load)\.long\./,
  "power-failures": /^packages\/cli\/test\/e2e\/power-failures\.long\./,
  arm64: /^packages\/cli\/test\/e2e\/arm64\.long\./,
  exploration: /^packages\/sim\/test\/searches\.long\./,
  /** Fixed seeds, which show that the new seeds of the second tier can still meet with everything. */
  "platform-seeds": /\/platform\/episodes\/coverage\.long\./,
  benchmarks: /^bench\//,
  "long-days": /^packages\/app\/test\/days\//,
  "long-arbiter": /^packages\/app\/test\/(arbiter|callbacks\/)/,
  "long-app": /^packages\/app\//,
  "long-cli": /^packages\/cli\//,
  "long-node": /^packages\/(node|etcd|server|client|dashboard\/test)\//,
  "long-tools": /^(fuzz|conformance)\/|\/simulate-your-app\.long\./,
  "long-scripts": /^scripts\//,
  "long-sim": /^packages\/sim\//,
  "long-pure": /^packages\//,
} as const;

/** The command that runs those tests of a stage which `npm test` lacks, or runs at a smaller size. */
type Long = (name: keyof typeof longTests) => readonly string[];

/** At its low priority, a stage that computes may have to wait for most of the others. */
const computingMinutes = 120;

/** Every run begins with this stage. */
export const build: TierStage = stage("build", "build", 10, script("check", "--only", "build"));

/** The stages for a repository that has the files at `paths`. */
export function tiersOf(paths: readonly string[]): Tiers {
  const files = Map.groupBy(
    paths.filter(
      (path) => path.endsWith(".test.ts") && testFolders.some((each) => isWithin(path, each)),
    ),
    (path) => Object.entries(longTests).find(([, pattern]) => pattern.test(path))?.[0],
  );
  const vitest = ["env", "LONG=1", "node_modules/.bin/vitest", "run", "--tags-filter=long"];
  // Vitest would run all files if it were given none.
  const long: Long = (name) => [...vitest, ...(files.get(name) ?? ["no-test-files"])];
  return { first: firstTier(long), second: secondTier(long), special: specialChecks(long) };
}

function firstTier(long: Long): readonly TierStage[] {
  // The stages before `npm test` leave time for the types, which that command then finds checked.
  const checks = ["types", "api", "format", "dead-code", "tidy", "examples", "promise", "tiers"];
  return [
    { ...stage("last-upgrade", "waits", 20, long("upgrades")), env: { RELEASES: "last" } },
    stage("package", "beside", 15, long("package")),
    stage("lint", "computes", 30, script("check", "--only", "lint")),
    stage("checks", "computes", 30, script("check", "--only", ...checks)),
    stage("test", "alone", 30, ["npm", "test"]),
  ];
}

function secondTier(long: Long): readonly TierStage[] {
  const real = ["arbiter", "app", "cli", "tools", "scripts"] as const;
  const tools: readonly Tool[] = ["namespaces", "minio", "redis", "prometheus", "gcc"];
  const services = [
    "core",
    "registers",
    "store",
    "deploys",
    "forming",
    "hosts",
    "state-machines",
    "witness",
  ];
  return [
    { ...stage("older-upgrade", "waits", 30, long("upgrades")), env: { RELEASES: "older" } },
    ...real.map((name) => stage(`long-${name}`, "waits", 45, long(`long-${name}`), tools)),
    stage("power-failures", "waits", 30, long("power-failures"), ["disks"]),
    // The clock ends each of these, or a run in them that hangs, so none of them has the low priority.
    stage("etcd-compare", "beside", 30, conformance("etcd-compare"), ["go"]),
    stage("fuzz", "beside", 15, ["npm", "run", "fuzz", "--", "--minutes", "1"]),
    ...services.map((name) =>
      stage(`swarm-${name}`, "beside", 15, script("swarm", name, "--minutes=1", "--jobs=1")),
    ),
    stage("mutants", "beside", 60, script("mutants", "--after-test", "--except=platforms")),
    stage("long-node", "beside", 45, long("long-node"), tools),
    computes("long-sim", long("long-sim")),
    computes("long-pure", long("long-pure")),
    computes("mixed", conformance("mixed"), ["go"]),
    computes("site", script("docs")),
  ];
}

function specialChecks(long: Long): readonly TierStage[] {
  const tools = /^(nest.*|jest-\d+|bundlers|bundled-threads|vitest-and-tsx|pm2)$/;
  const validate = ["python3", "scripts/platforms/validate-files.py"];
  const real = (name: string, ...needs: Tool[]): TierStage =>
    stage(name, "waits", 45, script(`real-platforms/${name}/main`), ["real-platforms", ...needs]);
  return [
    computes("models", script("model"), ["spin", "gcc"]),
    computes("exploration", long("exploration")),
    computes("platform-seeds", long("platform-seeds")),
    computes("platform-mutants", script("mutants", "--after-test", "--only=platforms")),
    stage("benchmarks", "waits", 30, long("benchmarks"), ["namespaces", "redis", "gcc"]),
    stage("platform-files", "waits", 10, validate, ["schemas", "docker", "systemd"]),
    stage("runtimes", "waits", 30, onPlatforms(/^(node-26|deno|bun|browser|thread-in-.*)$/)),
    stage("next", "waits", 30, onPlatforms(/^next-/)),
    stage("frameworks", "waits", 30, onPlatforms(tools)),
    stage("systems", "waits", 20, onPlatforms(/^(windows|macos-branches)$/), ["wine"]),
    stage("git", "waits", 30, onPlatforms(/^(git|clone|older-node|npm-\d+|pnpm|yarn-1)$/)),
    real("confinement"),
    real("kubernetes"),
    real("docker", "iptables", "curl"),
    stage("arm64", "waits", 30, long("arm64"), ["qemu"]),
    {
      ...stage("slow-network", "alone", 45, long("slow-network"), ["namespaces", "gcc"]),
      env: { VITEST_MAX_WORKERS: "1" },
    },
    computes("long-days", long("long-days")),
    computes("days", script("days", "--new=100", "--jobs=2")),
  ];
}

function stage(
  name: string,
  lane: TierStage["lane"],
  deadlineMinutes: number,
  command: readonly string[],
  needs: readonly Tool[] = [],
): TierStage {
  return { name, lane, deadlineMinutes, command, needs };
}

function computes(name: string, command: readonly string[], needs?: readonly Tool[]): TierStage {
  return stage(name, "computes", computingMinutes, command, needs);
}

function script(name: string, ...args: string[]): readonly string[] {
  return ["node", `scripts/${name}.ts`, ...args];
}

function onPlatforms(pattern: RegExp): readonly string[] {
  const names = platforms.map(({ name }) => name).filter((name) => pattern.test(name));
  return script("platforms", "--only", ...names);
}

function conformance(name: string): readonly string[] {
  return ["node", `conformance/src/${name}/main.ts`];
}
