import { delimiter, dirname, join } from "node:path";
import { outputOf, run } from "../child.ts";
import { condaProgram, installed, redis } from "../processes/installed.ts";
import { minio } from "../processes/minio.ts";
import { prometheusFolder } from "../processes/prometheus.ts";
import { demandRoot } from "../real-platforms/namespaces.ts";

// MinIO, Redis, Prometheus, Go, GCC, Docker's clients and a Python library go into node_modules/.cache.
// `MINIO_BIN`, `REDIS_BIN` and `PROMETHEUS_DIR` can name your own copies. The other tools are installed on
// the system, with `apt-get`.

/** What a stage may need besides Node.js. */
export type Tool =
  | "namespaces"
  | "real-platforms"
  | "minio"
  | "redis"
  | "prometheus"
  | "spin"
  | "gcc"
  | "wine"
  | "iptables"
  | "curl"
  | "qemu"
  | "disks"
  | "go"
  | "schemas"
  | "docker"
  | "systemd";

type Variables = Record<string, string>;

/** Each installs its tool if that is missing, and adds to `env` what a command needs to find the tool. */
const installers: Readonly<Record<Tool, (env: Variables) => Promise<unknown>>> = {
  minio: () => condaProgram(minio),
  redis: () => condaProgram(redis),
  prometheus: prometheusFolder,
  spin: () => fromSystem("spin -V", ["spin"]),
  // The compilers of older systems lack C23.
  gcc: (env) => fromConda("gcc -std=c23 -fsyntax-only -x c /dev/null", "gcc", "16", env),
  wine: () => fromSystem("wine --version", ["wine", "wine64"]),
  iptables: () => fromSystem("iptables --version", ["iptables"]),
  curl: () => fromSystem("curl --version", ["curl"]),
  systemd: () => fromSystem("systemd-analyze --version", ["systemd"]),
  go: (env) => fromConda("go version", "go-nocgo", "1.27", env),
  docker: (env) => fromConda("docker --version", "docker-cli", "29.5.2", env),
  async schemas(env) {
    await fromSystem("python3 -m pip --version", ["python3-pip"]);
    const wanted = "botocore==1.45.15";
    env["PYTHONPATH"] = await installed(wanted, async (folder) => {
      const target = join(folder, "libraries");
      await outputOf("python3", ["-m", "pip", "install", "--target", target, wanted]);
      return target;
    });
  },
  // The checks unpack the programs of their platforms by themselves.
  async "real-platforms"(env) {
    demandRoot();
    await installers.namespaces(env);
    await fromSystem("nft --version", ["nftables"]);
    await fromSystem("openssl version", ["openssl"]);
  },
  async disks(env) {
    if (process.getuid?.() !== 0) {
      throw new Error(
        "the power failures need root in order to mount their images. Run them with sudo",
      );
    }
    await installers.namespaces(env);
    await fromSystem("/sbin/mkfs.ext4 -V", ["e2fsprogs"]);
    await fromSystem("/sbin/mkfs.xfs -V", ["xfsprogs"]);
    await fromSystem("eatmydata true", ["eatmydata"]);
  },
  async qemu() {
    // Unlike qemu-user-static, this package registers no handler of programs with the kernel.
    await fromSystem("qemu-aarch64 --version", ["qemu-user"]);
    const libraries = "/usr/aarch64-linux-gnu/lib";
    await fromSystem(`test -e ${libraries}/libstdc++.so.6`, ["libstdc++6-arm64-cross"]);
    await fromSystem(`test -e ${libraries}/libatomic.so.1`, ["libatomic1-arm64-cross"]);
  },
  async namespaces() {
    if (process.platform !== "linux") return;
    await fromSystem("ip -V", ["iproute2"]);
    if (await succeeds("unshare --user --map-root-user true")) return;
    throw new Error(
      "these tests need the right to run `unshare --user`. On Ubuntu, an administrator grants it with: " +
        "sysctl kernel.apparmor_restrict_unprivileged_userns=0",
    );
  },
};

let lastTurn: Promise<unknown> = Promise.resolve();

/** Resolves with the variables under which a command finds `tools`, or rejects with what to install. */
export function provide(tools: readonly Tool[]): Promise<Variables> {
  // Calls take turns, since a package manager refuses to run twice at a time.
  const turn = lastTurn.then(async () => {
    const env: Variables = {};
    for (const tool of new Set(tools)) await installers[tool](env);
    return env;
  });
  lastTurn = turn.catch(() => {});
  return turn;
}

async function succeeds(line: string): Promise<boolean> {
  const [program = "", ...args] = line.split(" ");
  return (await run(program, args)).ok;
}

async function fromSystem(probe: string, packages: readonly string[]): Promise<void> {
  if (await succeeds(probe)) return;
  const asRoot = process.getuid?.() === 0 ? [] : ["sudo", "--non-interactive", "env"];
  const apt = [...asRoot, "DEBIAN_FRONTEND=noninteractive", "apt-get", "--yes"];
  console.log(`installing ${packages.join(" and ")} with apt-get`);
  await run("env", [...apt, "update"]);
  const { output } = await run("env", [...apt, "install", "--no-install-recommends", ...packages]);
  if (await succeeds(probe)) return;
  throw new Error(
    `\`${probe}\` fails. On Debian or Ubuntu, run: sudo apt-get install ${packages.join(" ")}\n${output}`,
  );
}

async function fromConda(
  probe: string,
  name: string,
  version: string,
  env: Variables,
): Promise<void> {
  if (await succeeds(probe)) return;
  const [program = ""] = probe.split(" ");
  const variable = `${program.toUpperCase().replace("-", "_")}_BIN`;
  addToPath(dirname(await condaProgram({ name, version, program, variable })), env);
}

function addToPath(folder: string, env: Variables): void {
  env["PATH"] = [folder, env["PATH"] ?? process.env["PATH"]].join(delimiter);
}
