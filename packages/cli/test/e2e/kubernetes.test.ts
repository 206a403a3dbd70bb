import { execFile } from "node:child_process";
import { chmod, readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { freePorts } from "@quorate/node";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { Authority } from "../../../node/test/certificates.ts";
import { SecretFiles } from "../../../node/test/secret-files.ts";
import { run, startCommand } from "../command-process.ts";

const manifest = resolve(
  import.meta.dirname,
  "../../../../examples/deploy/kubernetes-servers.yaml",
);

/** The script that the servers' manifest runs in every pod. */
async function startScript(): Promise<string> {
  const text = await readFile(manifest, "utf8");
  const [, script = ""] = /- -euc\n +- \|\n(.*?)\n +ports:/s.exec(text) ?? [];
  return script;
}

/** The command line with which `script` starts the node in pod `pod`. */
async function commandLineIn(
  { script, files }: { script: string; files: SecretFiles },
  pod: number,
  ids: string,
): Promise<string[]> {
  needs("a POSIX shell");
  const env = { HOSTNAME: `quorate-${pod}`, IDS: ids, PATH: `${files.path("")}:/usr/bin:/bin` };
  const { stdout } = await promisify(execFile)("sh", ["-euc", script], { env });
  return stdout.trimEnd().split("\n");
}

longTest("the servers' manifest starts three nodes that form a group", async () => {
  const files = await SecretFiles.create();
  await chmod(await files.write("quorate", '#!/bin/sh\nprintf "%s\\n" "$@"\n'), 0o755);
  const pods = { script: await startScript(), files };
  const authority = await Authority.create();
  await files.write("ca.pem", authority.ca);
  const tokens = await files.write("tokens", "a-token-for-everything");
  const ports = await freePorts(6);
  const endpoints = ports.slice(3).map((port) => `https://127.0.0.1:${port}`);
  for (const pod of [0, 1, 2]) {
    const certified = await authority.node(pod + 1, { clusterId: "default" });
    await files.writeCertified(`node-${pod + 1}`, certified);
    const words = (await commandLineIn(pods, pod, "1 2 3")).map((word) =>
      word
        .replace(/^\/(secret|data)\//, `${files.path("")}/`)
        .replace("0.0.0.0:7001", `127.0.0.1:${ports[pod]}`)
        .replace("0.0.0.0:8001", `127.0.0.1:${ports[pod + 3]}`)
        .replaceAll(
          /quorate-(\d)\.quorate-peers:7001/g,
          (_, at) => `127.0.0.1:${ports[Number(at)]}`,
        ),
    );
    const own = ["--segment-bytes", "65536", "--exit-with-parent"];
    startCommand([...words, ...own], { ipc: true });
  }
  const where = ["--endpoints", endpoints.join(","), "--timeout-ms", "60000"];
  const put = await run([
    "put",
    "a",
    "1",
    ...where,
    "--ca",
    files.path("ca.pem"),
    "--token-file",
    tokens,
  ]);
  expect([put.exit.status, put.stdout]).toEqual([0, expect.stringContaining("stored")]);
});

test("a pod of the manifest whose volume was lost starts a new node, which joins", async () => {
  const files = await SecretFiles.create();
  await chmod(await files.write("quorate", '#!/bin/sh\nprintf "%s\\n" "$@"\n'), 0o755);
  const words = await commandLineIn({ script: await startScript(), files }, 1, "1 4 3");
  expect(words.join(" ")).toContain(
    "serve --id 4 --cluster 4=quorate-1.quorate-peers:7001 --join --data-dir /data/4 ",
  );
});
