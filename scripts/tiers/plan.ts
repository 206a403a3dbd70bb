import { platforms } from "../platforms/stages.ts";
import { foldersOf, isWithin, testFolders } from "../suite/projects.ts";
import type { Tool } from "./tools.ts";

/** A stage of a tier, which is one command. */
export interface TierStage {
  readonly name: string;
  /**
   * The `build` comes first. Then one stage that `waits` for real processes runs beside one that only
   * `computes`, which has a lower priority, and whose result depends on no clock. Before those that compute,
   * a few short stages run `beside` it at the usual priority. The others run `alone`.
   */
  readonly lane: "build" | "waits" | "beside" | "computes" | "alone";
  readonly command: readonly string[];
  /** This ends a stage that hangs, so it is several times what the stage takes on two cores. */
  readonly deadlineMinutes: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly needs?: readonly Tool[];
}

/** `.ci/run` runs the first tier, and `npm run test:all` the second. */
export type Tiers = Readonly<Record<"first" | "second", readonly TierStage[]>>;

const upgrades = /^packages\/cli\/test\/e2e\/upgrade.*\.long\./;
const exploration = /^packages\/sim\/test\/searches\.long\./;
const installation = /^scripts\/install\//;
/** These tests demand rates of links, disks or the processor, so nothing runs beside any of them. */
const demandingRates =
  /^scripts\/machines\/|\/(slow-network[^/]*|redis-deploys|app\/test\/(service|callbacks\/database))\.long\./;
const onNewestLts =
  /^packages\/(node\/src\/network\/|node\/test\/tcp-network\.|cli\/test\/e2e\/kill\.)/;

/** The long tests with real processes. A file belongs to the first stage that matches it. */
const realParts: readonly (readonly [name: string, files: RegExp, workers?: number])[] = [
  // The arbiter's files each run five tests at once, and three such files can starve a slow processor.
  ["long-arbiter", /^packages\/app\/test\/(arbiter|callbacks\/)/, 2],
  ["long-app", /^packages\/app\//],
  ["long-cli", /^packages\/cli\//],
  ["long-node", /^packages\/(node|etcd|server|client|dashboard\/test)\//],
  ["long-tools", /^(scripts|fuzz|conformance|bench)\//],
];

const build = stage("build", "build", 10, script("check", "--only", "build"));

/** The stages for a repository that has the files at `paths`. */
export function tiersOf(paths: readonly string[]): Tiers {
  const files = within(paths, testFolders).filter((path) => path.endsWith(".test.ts"));
  return {
    first: [build, ...firstTier(files)],
    second: [build, ...longTests(files), ...searches(files), ...platformStages(), ...campaigns()],
  };
}

function firstTier(files: readonly string[]): readonly TierStage[] {
  const checks = ["api", "lint", "format", "dead-code", "tidy", "examples", "tiers"];
  const onLts = script("tiers/vitest", "newest-lts", ...matching(files, onNewestLts));
  return [
    {
      ...stage("last-upgrade", "waits", 20, long(matching(files, upgrades))),
      env: { RELEASES: "last" },
    },
    stage("lts-tests", "beside", 15, onLts),
    stage("lts-package", "beside", 15, onPlatforms(/^node-26$/)),
    stage("package", "beside", 15, long(matching(files, installation))),
    stage("checks", "computes", 20, script("check", "--only", ...checks)),
    stage("test", "alone", 30, ["npm", "test"]),
  ];
}

function longTests(files: readonly string[]): readonly TierStage[] {
  const apart = [upgrades, installation, demandingRates];
  const rest = files.filter((path) => !apart.some((pattern) => pattern.test(path)));
  const real = realParts.map(([name, , workers]): TierStage => {
    const own = rest.filter((path) => realParts.find(([, part]) => part.test(path))?.[0] === name);
    return {
      ...stage(name, "waits", 30, long(own), ["namespaces", "minio", "redis"]),
      ...(workers !== undefined && { env: { VITEST_MAX_WORKERS: String(workers) } }),
    };
  });
  const pure = within(files, foldersOf("pure")).filter((path) => !exploration.test(path));
  const sim = within(pure, ["packages/sim"]);
  return [
    {
      ...stage("older-upgrades", "waits", 30, long(matching(files, upgrades))),
      env: { RELEASES: "older" },
    },
    ...real,
    {
      ...stage("slow-network", "alone", 30, long(matching(files, demandingRates)), [
        "namespaces",
        "gcc",
      ]),
      env: { VITEST_MAX_WORKERS: "1" },
    },
    stage("long-sim", "computes", 90, long(sim)),
    stage("long-pure", "computes", 90, long(pure.filter((path) => !sim.includes(path)))),
  ];
}

function searches(files: readonly string[]): readonly TierStage[] {
  // This fills Go's cache, so that the comparison does not compile while it has the machine to itself.
  const etcd = ["go", "-C", "bench/peers/etcd-3.6", "build", "-o", "/dev/null", "./..."];
  return [
    stage("models", "computes", 40, script("model"), ["spin", "gcc"]),
    stage("exploration", "computes", 60, long(matching(files, exploration))),
    stage("mixed", "computes", 20, ["node", "conformance/dist/mixed/main.js"], ["go"]),
    stage("etcd-build", "computes", 30, etcd, ["go"]),
    stage("site", "computes", 20, script("docs")),
  ];
}

function platformStages(): readonly TierStage[] {
  const runtimes = /^(node-2[024]|deno|bun|browser|thread-in-.*)$/;
  const tools = /^(nest|jest-29|bundlers|bundled-threads|vitest-and-tsx|pm2)$/;
  const validate = ["python3", "scripts/platforms/validate-files.py"];
  return [
    stage("platform-files", "waits", 10, validate, ["schemas", "docker", "compose", "systemd"]),
    stage("runtimes", "alone", 30, onPlatforms(runtimes)),
    stage("next", "alone", 30, onPlatforms(/^next-/)),
    stage("frameworks", "alone", 30, onPlatforms(tools)),
    stage("systems", "alone", 20, onPlatforms(/^(git|windows|macos-branches)$/), ["wine"]),
  ];
}

function campaigns(): readonly TierStage[] {
  // Shrinking the scenario of a failed seed can take longer than the stage may.
  const swarm = ["node", "bin/quorate.js", "sim", "--minutes=1", "--jobs=2", "--no-shrink"];
  const services = [
    "registers",
    "store",
    "deploys",
    "forming",
    "hosts",
    "state-machines",
    "overload",
    "slowness",
    "witness",
  ];
  return [
    stage("etcd-compare", "alone", 20, ["node", "conformance/dist/etcd-compare/main.js"], ["go"]),
    stage("swarm-core", "alone", 15, swarm),
    ...services.map((name) =>
      stage(`swarm-${name}`, "alone", 15, [...swarm, "--level=whole", `--service=${name}`]),
    ),
    stage("days", "alone", 20, script("days", "--new=300", "--jobs=2")),
    stage("fuzz", "alone", 15, ["npm", "run", "fuzz", "--", "--minutes", "1"]),
    stage("mutants", "alone", 90, script("mutants", "--after-test")),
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

function script(name: string, ...args: string[]): readonly string[] {
  return ["node", `scripts/dist/${name}.js`, ...args];
}

function long(files: readonly string[]): readonly string[] {
  return script("tiers/vitest", "long", ...files);
}

function onPlatforms(pattern: RegExp): readonly string[] {
  const names = platforms.map(({ name }) => name);
  return script("platforms", "--only", ...matching(names, pattern));
}

function matching(names: readonly string[], pattern: RegExp): readonly string[] {
  return names.filter((name) => pattern.test(name));
}

function within(paths: readonly string[], folders: readonly string[]): readonly string[] {
  return paths.filter((path) => folders.some((folder) => isWithin(path, folder)));
}
