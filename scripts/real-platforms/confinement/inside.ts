import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { accessSync, constants, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { root } from "../../tree.ts";

const [mark] = process.argv.slice(2);
if (mark === undefined) {
  assert.match(readFileSync("/proc/self/uid_map", "utf8"), /^ *0 +100000 +65536\n$/);
  assert.equal(process.ppid, 1);
  assert.equal(process.env["SECRET_OF_THE_CALLER"], undefined);
  assert.equal(execFileSync("ip", ["route"], { encoding: "utf8" }), "");
  const cgroups = readdirSync("/sys/fs/cgroup").map((name) => `/sys/fs/cgroup/${name}`);
  for (const path of [root, "/etc", "/proc/sys/vm/swappiness", "/sys/fs/cgroup", ...cgroups]) {
    assert.throws(() => accessSync(path, constants.W_OK), `${path} can be written`);
  }

  mkdirSync("base");
  execFileSync("sh", ["-ec", "tar -xOf base.tar 0.tar | tar -xC base"]);
  const inImage = ["--userspec=1000:1000", "base", "/bin/sh", "-c", "whoami; node -v; npx -v"];
  const env = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin:/bin" };
  const printed = execFileSync("chroot", inImage, { env, encoding: "utf8" });
  assert.match(printed, /^node\nv26\..*\n11\..*\n$/);
} else {
  const stay = "setInterval(() => {}, 1000)";
  execFileSync("setsid", ["--fork", process.execPath, "-e", stay, mark], { stdio: "ignore" });
  console.log("started");
  setInterval(() => {}, 1000);
}
