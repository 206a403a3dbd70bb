// The commands come from the tutorial and from the comments of the shipped files, so that those are tried too.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { blocksOf } from "../../manual/blocks.ts";
import { ProcessGroup } from "../../processes/group.ts";
import { type Stage, verdictOn } from "../../stage.ts";
import { root } from "../../tree.ts";
import { until } from "../until.ts";
import { Project, type Stopped } from "./project.ts";

const tutorial = "docs/start/tutorial.md";
const deploy = join(root, "examples/deploy");
/** With this, an instance says that it has started from a backup. */
const restored = /from (a|the) backup/g;

/** Each has a project of its own. */
export const scenes: readonly Stage[] = [
  scene("tutorial", followTutorial),
  scene("instances", tryInstances),
  scene("members", tryFixedMembers),
  scene("app-image", tryApplicationImage),
  scene("servers-image", tryServersImage),
];

async function followTutorial(project: Project): Promise<void> {
  const [up, order, again] = ["QUORATE_SECRET", "orders/bob", "compose down"].map((part) => {
    const block = blocksOf(tutorial).find(
      (each) => each.language === "sh" && each.code.includes(part),
    );
    assert.ok(block, `${tutorial} has no commands with ${part}`);
    return block.code;
  });
  assert.ok(up !== undefined && order !== undefined && again !== undefined);
  // An instance that waits for a replacement is then killed, which shows the wait without a stopwatch.
  const patient = { services: { app: { environment: { QUORATE_LEAVE_WAIT_MS: "600000" } } } };
  writeFileSync(join(project.folder, "compose.override.yaml"), JSON.stringify(patient));
  await project.type(up);
  await project.ready(3);
  assert.match(await project.type(order), /^order 1$/m);
  const [down = "", upAgain = ""] = again.split("\n");
  for (const number of [2, 3]) {
    const beganAt = performance.now();
    expectGraceful(await project.stopBy(down));
    console.log(`     ${down} took ${((performance.now() - beganAt) / 1000).toFixed(1)} s`);
    await project.type(upAgain);
    await project.ready(3);
    assert.equal((await project.log()).match(/log_lost/g)?.length, 1);
    assert.match(await project.type(order), new RegExp(`^order ${number}$`, "m"));
  }
}

async function tryInstances(project: Project): Promise<void> {
  const [secret = "", foreground = "", goOn = ""] = commandsIn("compose.yaml");
  const up = `${foreground} --detach`;
  project.add(join(deploy, "compose.yaml"), "compose.yaml");
  await project.type(`${secret}\n${up}`);
  await project.ready(3);
  let last = await project.expectOrdersAfter(0);

  // An update keeps the volumes, so it needs no backup.
  expectGraceful(await project.stopBy(`${up} --force-recreate`));
  await project.ready(3);
  last = await project.expectOrdersAfter(last);
  assert.doesNotMatch(await project.log(), restored);

  await project.type(`docker compose kill\n${up}`);
  await project.ready(3);
  last = await project.expectOrdersAfter(last);

  expectGraceful(await project.stopBy("docker compose down"));
  await project.type(up);
  await project.ready(3);
  assert.match(await project.log(), restored);

  // Killed containers whose volumes are gone need a person. The backup has all orders, since none has followed it.
  await project.type(`docker compose kill\ndocker compose down\n${up}`);
  await until("an instance asks for a person", async () =>
    /quorate continue/.test(await project.log()),
  );
  await project.type(`${goOn} --yes`);
  await project.ready(3);
  await project.expectOrdersAfter(last);
}

async function tryFixedMembers(project: Project): Promise<void> {
  const name = "compose-fixed-members.yaml";
  const [secret = "", foreground = ""] = commandsIn(name);
  const [compose, up] = [`docker compose --file ${name}`, `${foreground} --wait`];
  project.add(join(deploy, name), name);
  await project.type(`${secret}\n${up}`);
  await project.ready(3);
  let last = await project.expectOrdersAfter(0);

  await project.type(`${compose} kill app-1`);
  last = await project.expectOrdersAfter(last);

  // The last member is alive, but not ready.
  await project.type(`${compose} kill app-2`);
  const health = `docker inspect --format '{{json .State.Health.Log}}' $(${compose} ps --quiet app-3)`;
  await until("its health check fails", async () =>
    /"ExitCode":1,"Output":""}]/.test(await project.type(health)),
  );

  await project.type(`${compose} down\n${up}`);
  await project.ready(3);
  await project.expectOrdersAfter(last);
}

async function tryApplicationImage(project: Project): Promise<void> {
  project.add(join(deploy, "Dockerfile"), "Dockerfile");
  mkdirSync(join(project.folder, "quorate-data"));
  writeFileSync(join(project.folder, "quorate-data/secret"), "");
  writeFileSync(join(project.folder, "ca.key"), "");
  await project.type("rm -r node_modules\ndocker build --tag shop .");
  const files = await project.type("docker run --rm shop ls -A");
  assert.match(files, /^app\.mjs$/m);
  assert.doesNotMatch(files, /quorate-data|\.env|ca\.key/);

  await project.type("docker run --detach --name shop --env QUORATE_DISCOVER=local shop");
  await project.ready(1);
  const last = await project.expectOrdersAfter(0);
  assert.match(await project.type("docker exec shop npx --no-install quorate status"), /leader/);
  // Node.js is the first process here, which no signal ends unless it has a handler.
  expectGraceful(await project.stopBy("docker stop --time 30 shop"));
  await project.type("docker start shop");
  await project.ready(1);
  await project.expectOrdersAfter(last);
}

async function tryServersImage(project: Project): Promise<void> {
  const [build = ""] = commandsIn("servers.Dockerfile");
  await project.type(build, root);
  const addresses = "--cluster 1=127.0.0.1:7001 --http 127.0.0.1:8001";
  const serve = `quorate serve --id 1 ${addresses} --data-dir /data`;
  await project.type(`docker run --detach --name server registry.example/quorate:1 ${serve}`);
  const patiently = "--timeout-ms 60000";
  await until("the server takes a write", () =>
    project.type(`docker exec server quorate put greeting hello ${patiently}`),
  );
  assert.match(
    await project.type(`docker exec server quorate get greeting ${patiently}`),
    /^hello$/m,
  );
}

function expectGraceful(containers: readonly Stopped[]): void {
  assert.notEqual(containers.length, 0);
  for (const { log, wasKilled } of containers) {
    assert.ok(!wasKilled, `a container was killed at the end of its grace period:\n${log}`);
    assert.doesNotMatch(log, /lack a majority|without a backup of|SIGTERM/);
  }
}

/** The commands that the comments of a shipped file set off by indenting them. */
function commandsIn(name: string): readonly string[] {
  const text = readFileSync(join(deploy, name), "utf8");
  return Array.from(text.matchAll(/^ *# {3}(\S.*)/gm), ([, command = ""]) => command);
}

function scene(name: string, play: (project: Project) => Promise<void>): Stage {
  const run = (): ReturnType<Stage["run"]> =>
    ProcessGroup.with(async (processes) => {
      const project = new Project(processes, name);
      try {
        await play(project);
        return verdictOn([]);
      } catch (error) {
        return verdictOn([inspect(error), await project.log()]);
      } finally {
        await project.clear();
      }
    });
  return { name, run };
}
