import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import { Fleet, rolesIn } from "../forming/fleet.ts";
import { TaskProcess } from "../task-process.ts";
import type { RedisLaunch } from "./instance-process.ts";
import type { LoadTask } from "./loads.ts";

/** An instance of the application, whichever service it uses. */
export type Instance = Pick<TaskProcess<LoadTask>, "ask" | "pid">;

/** The instances that are running, with whatever serves them. */
export interface Deployment {
  readonly instances: readonly Instance[];
  /** All its processes: the instances, and any servers. */
  readonly pids: readonly number[];
  /** Finds out who has which role now. With Redis all instances are alike, and the first counts as leader. */
  roles(): Promise<{ readonly leader: Instance; readonly follower: Instance }>;
}

/** A system that takes turns with others. */
export interface System {
  readonly name: string;
  /** Starts it with no data, in directories below `dir`. */
  start(processes: ProcessGroup, dir: string): Promise<Deployment>;
}

/** A build of Quorate. */
export interface Build {
  readonly name: string;
  /** The URL of its entry file, unless it is the build of this checkout. */
  readonly library?: string;
}

/** The name of the system to which the targets for HTTP requests refer. */
export const plainName = "plain Redis";

/** The name of the system to which the other targets refer. */
export const replicatedName = "replicated Redis";

/** The build in the checkout at `path`. Throws if there is none. */
export function buildIn(path: string): Build {
  const entry = resolve(path, "dist/index.mjs");
  if (!existsSync(entry)) {
    throw new Error(`there is no ${entry}: run npm ci in that checkout of Quorate`);
  }
  return { name: "the other checkout", library: pathToFileURL(entry).href };
}

/** Starts three instances of `build`, which form a group with a secret and default options. */
export async function startGroup(
  processes: ProcessGroup,
  dir: string,
  build: Build,
): Promise<Fleet> {
  const fleet = new Fleet(processes, dir, { library: build.library });
  await fleet.start(3);
  await rolesIn(fleet);
  return fleet;
}

/** Instances that each have a member of `build` inside. */
export function quorateSystem(build: Build): System {
  return {
    name: build.name,
    async start(processes, dir) {
      const fleet = await startGroup(processes, dir, build);
      return {
        instances: fleet.running,
        pids: fleet.running.map(({ pid }) => pid),
        async roles() {
          const { "the leader": leader, "a follower": follower } = await rolesIn(fleet);
          return { leader, follower };
        },
      };
    },
  };
}

/** Resolves with the version of the server `program`. Rejects with advice if it cannot be run. */
export function redisVersionOf(program: string): Promise<string> {
  return ProcessGroup.with(async (processes) => {
    const server = processes.start(program, ["--version"]);
    await server.exited;
    const version = /server v=(\S+)/.exec(server.stdout)?.[1];
    if (version !== undefined) return version;
    throw new Error(
      `${program} cannot be run as a Redis server. Install one with "apt install redis-server", ` +
        '"brew install redis" or "micromamba install -c conda-forge redis-server", ' +
        "or give its path in REDIS_BIN.",
    );
  });
}

/** Redis as it is installed, and Redis as close as it comes to the promise of Quorate. */
export function redisSystems(program: string, instanceCount = 3): System[] {
  const syncs = [
    "--appendonly",
    "yes",
    "--appendfsync",
    "always",
    "--repl-diskless-sync-delay",
    "0",
  ];
  return [
    redisSystem(plainName, program, 0, [], instanceCount),
    redisSystem(replicatedName, program, 2, syncs, instanceCount),
  ];
}

function redisSystem(
  name: string,
  program: string,
  replicaCount: number,
  flags: readonly string[],
  instanceCount: number,
): System {
  return {
    name,
    async start(processes, dir) {
      const ports = await freePorts(1 + replicaCount);
      const launch: RedisLaunch = { port: at(ports, 0), replicaCount };
      const pids: number[] = [];
      for (const port of ports) {
        const place = [
          "--bind",
          "127.0.0.1",
          "--port",
          `${port}`,
          "--dir",
          processes.directory(dir),
        ];
        const role = port === launch.port ? [] : ["--replicaof", "127.0.0.1", `${launch.port}`];
        const server = processes.start(program, [...place, ...flags, ...role]);
        await server.printed(/ready to accept connections/i, 60_000);
        pids.push(server.pid);
      }
      const entry = new URL("instance-process.ts", import.meta.url);
      const instances = Array.from(
        { length: instanceCount },
        () => new TaskProcess<LoadTask>(processes, entry, launch),
      );
      await Promise.all(instances.map(({ ready }) => ready));
      return {
        instances,
        pids: [...pids, ...instances.map(({ pid }) => pid)],
        roles: async () => ({ leader: at(instances, 0), follower: at(instances, 1) }),
      };
    },
  };
}
