import { platforms } from "../platforms/stages.ts";
import { foldersOf, isWithin, testFolders } from "../suite/projects.ts";
import { product } from "./inputs.ts";
import type { Tool } from "./tools.ts";

/** A stage of a tier, which is one command. */
export interface TierStage {
  readonly name: string;
  /**
   * The `build` comes first. Then three lanes run side by side, each one stage at a time. A stage that
   * `waits` uses real processes or the real clock, and so do the short stages `beside` it. A stage that only
   * `computes` has a lower priority, and takes the time that those leave. Those that run `alone` come last.
   */
  readonly lane: "build" | "waits" | "beside" | "computes" | "alone";
  readonly command: readonly string[];
  /** This ends a stage that hangs, so it is several times what the stage takes on two cores. */
  readonly deadlineMinutes: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly needs?: readonly Tool[];
  /**
   * The files that the command runs, and the folders that it reads without naming their files. `Inputs` adds
   * all to which these lead. Without this, every file of the repository is an input of the stage.
   */
  readonly reads?: readonly string[] | undefined;
  /** Whether the stage takes files from git, so that the last commit is one of its inputs. */
  readonly usesLastCommit?: true;
  /**
   * Whether the stage is skipped while its inputs are those of its last pass. That suits a stage whose result
   * follows from its inputs, and one that tries fixed steps on a real platform. It never suits a stage that
   * searches for rare faults, with new seeds or with the timing of real processes.
   */
  readonly isSkippable?: true;
}

/** `.ci/run` runs the first tier, and `npm run test:all` the second. */
export type Tiers = Readonly<Record<"first" | "second", readonly TierStage[]>>;

/** What a stage runs. */
type Work = Pick<TierStage, "command" | "reads">;

const upgrades = /^packages\/cli\/test\/e2e\/upgrade.*\.long\./;
const exploration = /^packages\/sim\/test\/searches\.long\./;
const listedSeeds = /^packages\/sim\/test\/known-faults\.long\./;
const installation = /^scripts\/install\//;
/** These tests demand rates, measure a process, or keep seven members quiet, so nothing runs beside them. */
const demandingRates = /\/(slow-network[^/]*|app\/test\/service|footprint)\.long\./;
const powerFailures = /^packages\/cli\/test\/e2e\/power-failures\.long\./;
const onArm64 = /^packages\/cli\/test\/e2e\/arm64\.long\./;

/** The long tests with real processes. A file belongs to the first stage that matches it. */
const realParts: readonly (readonly [name: string, files: RegExp])[] = [
  ["long-arbiter", /^packages\/app\/test\/(arbiter|callbacks\/)/],
  ["long-days", /^packages\/app\/test\/days\//],
  ["long-app", /^packages\/app\//],
  ["long-cli", /^packages\/cli\//],
  ["long-node", /^packages\/(node|etcd|server|client|dashboard\/test)\//],
  ["long-tools", /^(fuzz|conformance|bench)\/|\/simulate-your-app\.long\./],
  ["long-scripts", /^scripts\//],
];

/** At its low priority, a stage that computes may have to wait for most of the others. */
const computingMinutes = 120;

const build = stage("build", "build", 10, onAnyFile(script("check", "--only", "build")));

/** The stages for a repository that has the files at `paths`. */
export function tiersOf(paths: readonly string[]): Tiers {
  const files = within(paths, testFolders).filter((path) => path.endsWith(".test.ts"));
  return {
    first: [build, ...firstTier(files)],
    second: [
      build,
      ...realTests(files),
      ...platformStages(),
      ...disksAndProcessors(files),
      ...realPlatforms(),
      ...campaigns(),
      ...computations(files),
    ],
  };
}

function firstTier(files: readonly string[]): readonly TierStage[] {
  // The stages before `npm test` leave time for the types, which that command then finds checked.
  const checks = ["types", "api", "format", "dead-code", "tidy", "examples", "promise", "tiers"];
  return [
    {
      ...stage("last-upgrade", "waits", 20, onProduct(long(matching(files, upgrades)))),
      env: { RELEASES: "last" },
    },
    stage("package", "beside", 15, onAnyFile(long(matching(files, installation)))),
    stage("lint", "computes", 30, onAnyFile(script("check", "--only", "lint"))),
    stage("checks", "computes", 30, onAnyFile(script("check", "--only", ...checks))),
    stage("test", "alone", 30, { command: ["npm", "test"] }),
  ];
}

function realTests(files: readonly string[]): readonly TierStage[] {
  const apart = [upgrades, installation, demandingRates, powerFailures, onArm64];
  const rest = files.filter((path) => !apart.some((pattern) => pattern.test(path)));
  const parts = realParts.map(([name]): TierStage => {
    const own = long(rest.filter((path) => realPartOf(path) === name));
    // The tests of the scripts search the manual, the source and the other tests.
    const work = name === "long-scripts" ? onAnyFile(own) : onProduct(own);
    return stage(name, "waits", 30, work, ["namespaces", "minio", "redis", "prometheus", "gcc"]);
  });
  const demanding = onProduct(long(matching(files, demandingRates)));
  return [
    {
      ...stage("older-upgrades", "waits", 30, onProduct(long(matching(files, upgrades)))),
      env: { RELEASES: "older" },
    },
    ...parts,
    {
      ...stage("slow-network", "alone", 30, demanding, ["namespaces", "gcc"]),
      env: { VITEST_MAX_WORKERS: "1" },
    },
  ];
}

function realPartOf(path: string): string | undefined {
  return realParts.find(([, part]) => part.test(path))?.[0];
}

function platformStages(): readonly TierStage[] {
  const runtimes = /^(node-26|deno|bun|browser|thread-in-.*)$/;
  const tools = /^(nest.*|jest-\d+|bundlers|bundled-threads|vitest-and-tsx|pm2)$/;
  const validator = "scripts/platforms/validate-files.py";
  const validate = { command: ["python3", validator], reads: [validator, "examples/deploy"] };
  return [
    {
      ...stage("platform-files", "waits", 10, validate, ["schemas", "docker", "systemd"]),
      isSkippable: true,
    },
    stage("runtimes", "waits", 30, onPlatforms(runtimes)),
    stage("next", "waits", 30, onPlatforms(/^next-/)),
    stage("frameworks", "waits", 30, onPlatforms(tools)),
    stage("systems", "waits", 20, onPlatforms(/^(windows|macos-branches)$/), ["wine"]),
    {
      ...stage("git", "waits", 30, onPlatforms(/^(git|clone|older-node|npm-\d+|pnpm|yarn-1)$/)),
      usesLastCommit: true,
    },
  ];
}

function realPlatforms(): readonly TierStage[] {
  const kubernetes = onProduct(onRealPlatform("kubernetes"));
  const docker = onProduct(onRealPlatform("docker"));
  return [
    stage("confinement", "beside", 10, onRealPlatform("confinement"), ["real-platforms"]),
    { ...stage("kubernetes", "waits", 45, kubernetes, ["real-platforms"]), isSkippable: true },
    {
      ...stage("docker", "waits", 45, docker, ["real-platforms", "iptables", "curl"]),
      isSkippable: true,
    },
  ];
}

function disksAndProcessors(files: readonly string[]): readonly TierStage[] {
  const of = (pattern: RegExp): Work => onProduct(long(matching(files, pattern)));
  return [
    { ...stage("power-failures", "waits", 30, of(powerFailures), ["disks"]), isSkippable: true },
    { ...stage("arm64", "waits", 30, of(onArm64), ["qemu"]), isSkippable: true },
  ];
}

/** The clock ends each of these, or a run in them that hangs, so none of them has the low priority. */
function campaigns(): readonly TierStage[] {
  const services = [
    "core",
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
  const fuzz = {
    command: ["npm", "run", "fuzz", "--", "--minutes", "1"],
    reads: ["fuzz/src/main.ts"],
  };
  const mutants = reading(script("mutants", "--after-test"), "scripts/mutants");
  return [
    stage("etcd-compare", "waits", 30, conformance("etcd-compare"), ["go"]),
    stage("fuzz", "waits", 15, onProduct(fuzz)),
    ...services.map((name) => stage(`swarm-${name}`, "waits", 15, swarm(name))),
    stage("mutants", "waits", 90, onProduct(mutants)),
  ];
}

/** The stages that use one core come first, so that the last ones to end use both. */
function computations(files: readonly string[]): readonly TierStage[] {
  const pure = within(files, foldersOf("pure")).filter(
    (path) => !exploration.test(path) && !listedSeeds.test(path) && realPartOf(path) === undefined,
  );
  const sim = within(pure, ["packages/sim"]);
  const days = reading(script("days", "--new=250", "--jobs=2"), "packages/app/test/days/main.ts");
  const computes = (name: string, work: Work, needs?: readonly Tool[]): TierStage =>
    stage(name, "computes", computingMinutes, work, needs);
  return [
    { ...computes("models", script("model"), ["spin", "gcc"]), isSkippable: true },
    { ...computes("exploration", long(matching(files, exploration))), isSkippable: true },
    computes("mixed", conformance("mixed"), ["go"]),
    computes("site", onAnyFile(script("docs"))),
    computes("listed-seeds", long(matching(files, listedSeeds))),
    computes("long-sim", long(sim)),
    computes("long-pure", long(pure.filter((path) => !sim.includes(path)))),
    computes("days", onProduct(days)),
  ];
}

function stage(
  name: string,
  lane: TierStage["lane"],
  deadlineMinutes: number,
  work: Work,
  needs: readonly Tool[] = [],
): TierStage {
  // That file has the versions of the tools.
  const all = needs.length === 0 ? work : reading(work, "scripts/tiers/tools.ts");
  return { name, lane, deadlineMinutes, needs, ...all };
}

function script(name: string, ...args: string[]): Work {
  return { command: ["node", `scripts/${name}.ts`, ...args], reads: [`scripts/${name}.ts`] };
}

function reading({ command, reads }: Work, ...more: string[]): Work {
  return { command, reads: reads && [...reads, ...more] };
}

function onProduct(work: Work): Work {
  return reading(work, ...product);
}

function onAnyFile({ command }: Work): Work {
  return { command };
}

/** Runs those tests of `files` that `npm test` lacks, or runs at a smaller size. */
function long(files: readonly string[]): Work {
  const command = ["env", "LONG=1", "node_modules/.bin/vitest", "run", "--tags-filter=long"];
  return { command: [...command, ...files], reads: ["vitest.config.ts", ...files] };
}

function onPlatforms(pattern: RegExp): Work {
  const names = platforms.map(({ name }) => name);
  const work = script("platforms", "--only", ...matching(names, pattern));
  return onProduct(reading(work, "scripts/platforms"));
}

/** The check in a folder of scripts/real-platforms. */
function onRealPlatform(name: string): Work {
  return reading(script(`real-platforms/${name}/main`), `scripts/real-platforms/${name}/inside.ts`);
}

function conformance(name: string): Work {
  const command = ["node", `conformance/src/${name}/main.ts`];
  return onProduct({ command, reads: [`conformance/src/${name}/main.ts`] });
}

function swarm(service: string): Work {
  const work = script("swarm", service, "--minutes=1", "--jobs=2");
  return onProduct(reading(work, "packages/sim/test/swarm/main.ts"));
}

function matching(names: readonly string[], pattern: RegExp): readonly string[] {
  return names.filter((name) => pattern.test(name));
}

function within(paths: readonly string[], folders: readonly string[]): readonly string[] {
  return paths.filter((path) => folders.some((folder) => isWithin(path, folder)));
}
