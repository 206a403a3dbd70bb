import { cpSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { installInto } from "../../install/application.ts";
import { modulesOf, npm11 } from "../../install/npm.ts";
import { blocksOf } from "../../manual/blocks.ts";
import { newestLts } from "../../platforms/runtimes.ts";
import { ProcessGroup } from "../../processes/group.ts";
import { condaProgram } from "../../processes/installed.ts";
import { baseImage, writeImage } from "../images.ts";
import { demandRoot, runConfined } from "../namespaces.ts";
import { debianProgram } from "../programs.ts";
import { NpmCache } from "./npm-cache.ts";

// Tries the tutorial's last step, the files for Compose and the Dockerfiles on a real Docker. This program
// fetches all that `inside.ts` needs. `--only SCENE…` runs some of the scenes in `scenes.ts`.

const tutorial = "docs/start/tutorial.md";

/** Makes the tutorial's folder, as it is at the beginning of the last step. */
async function addShop(folder: string, cache: NpmCache): Promise<void> {
  await installInto(folder);
  await cache.npm(folder, "install", "express@5.3.0");
  // This also caches what `npm ci` asks for, but `npm install` does not.
  await cache.npm(folder, "ci");
  for (const { markers, code } of blocksOf(tutorial)) {
    const name = markers?.["file"];
    if (name !== undefined) writeFileSync(join(folder, name), `${code}\n`);
  }
}

/** Resolves with the folders that have Docker's programs. Compose becomes a plugin of the user at `home`. */
async function addPrograms(home: string): Promise<readonly string[]> {
  const compose = await condaProgram({
    name: "docker-compose",
    version: "5.5.1",
    program: "docker-compose",
    variable: "DOCKER_COMPOSE_BIN",
  });
  cpSync(compose, join(home, ".docker/cli-plugins/docker-compose"), { dereference: true });
  cpSync(await debianProgram("tini", "tini-static"), join(home, "bin/docker-init"));
  // The manual's commands also need Node.js and npx.
  cpSync(await newestLts.program(), join(home, "bin/node"));
  const programs = [
    await debianProgram("docker.io", "docker"),
    await debianProgram("docker.io", "dockerd"),
    await debianProgram("containerd", "containerd"),
    await debianProgram("runc", "runc"),
    join(await modulesOf(npm11), ".bin/npx"),
  ];
  return [join(home, "bin"), ...programs.map((path) => dirname(path))];
}

demandRoot();
const ok = await ProcessGroup.with(async (processes) => {
  const [folder, layers] = [processes.directory(), processes.directory()];
  const path = await addPrograms(folder);
  const cache = await NpmCache.create(join(layers, "cache"));
  await addShop(join(folder, "shop"), cache);
  const base = await baseImage(join(layers, "base"));
  await writeImage(join(folder, "node.tar"), {
    names: [...base.names, "node:26"],
    layers: [...base.layers, cache.layer],
    config: { ...base.config, Env: [...(base.config.Env ?? []), ...cache.variables] },
  });
  const module = new URL("inside.ts", import.meta.url);
  const args = process.argv.slice(2);
  return runConfined(processes, { module, args, folder, path, print: console.log });
});
process.exitCode = ok ? 0 : 1;
