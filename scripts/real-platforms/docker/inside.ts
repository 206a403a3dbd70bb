import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { outputOf, run } from "../../child.ts";
import { ProcessGroup } from "../../processes/group.ts";
import { chosenStages, runStages, summary } from "../../stage.ts";
import { until } from "../until.ts";
import { scenes } from "./scenes.ts";

const folder = process.cwd();

/** Docker writes to /etc, and would give its containers the name servers of the machine. */
async function replaceEtc(): Promise<void> {
  mkdirSync("etc");
  const kept = [
    "passwd",
    "group",
    "hosts",
    "nsswitch.conf",
    "alternatives",
    "ld.so.cache",
    "protocols",
  ];
  for (const name of kept.filter((each) => existsSync(`/etc/${each}`))) {
    cpSync(`/etc/${name}`, join("etc", name), { recursive: true, verbatimSymlinks: true });
  }
  writeFileSync("etc/resolv.conf", "");
  await outputOf("mount", ["--bind", resolve("etc"), "/etc"]);
}

async function startDocker(processes: ProcessGroup): Promise<void> {
  const socket = "unix:///run/docker.sock";
  Object.assign(process.env, { DOCKER_HOST: socket, XDG_RUNTIME_DIR: "/run" });
  // Without systemd, a rootless Docker creates no cgroups.
  const daemon = processes.start("dockerd", [
    ...["--rootless", "--host", socket, "--userland-proxy=false", "--pidfile", "/run/docker.pid"],
    ...["--data-root", join(folder, "docker"), "--exec-root", "/run/docker"],
  ]);
  const answers = until("Docker answers", async () => (await run("docker", ["version"])).ok);
  await daemon.awaiting("answering", answers);
  await outputOf("docker", ["load", "--input", "node.tar"], { folder });
  const version = await outputOf("docker", ["version", "--format", "{{.Server.Version}}"]);
  console.log(`Docker ${version.trim()}`);
}

const chosen = chosenStages(scenes, process.argv.slice(2));
await replaceEtc();
const tally = await ProcessGroup.with(async (processes) => {
  await startDocker(processes);
  return runStages(chosen, console.log);
});
console.log(summary(tally));
process.exitCode = tally.failures.length === 0 ? 0 : 1;
