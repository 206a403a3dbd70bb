import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { expect, test } from "vitest";
import { newestLts, node24, olderRuntimes } from "../../../scripts/platforms/runtimes.ts";
import { confinedTo, installedClient, oldestClient } from "../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { startBrokenServers } from "./broken-connections.ts";
import { Authority } from "./certificates.ts";

const setups = [
  ...[...olderRuntimes.filter((runtime) => runtime !== node24), newestLts].map((runtime) => ({
    name: runtime.name,
    runtime,
    install: installedClient,
  })),
  { name: "node-24 and the oldest client", runtime: node24, install: oldestClient },
];

test.for(setups)(
  "with $name, no failure of a bucket or a proxy ends the process, or leaves a connection open",
  async ({ runtime, install }) => {
    const processes = testProcesses();
    const directory = processes.directory();
    const [child, serversFile, caFile] = ["child.mjs", "servers.json", "ca.pem"].map((name) =>
      join(directory, name),
    ) as [string, string, string];
    const [node, client, authority] = await Promise.all([
      runtime.program(),
      install(),
      Authority.create(),
      build({
        input: fileURLToPath(new URL("broken-connections-child.ts", import.meta.url)),
        platform: "node",
        tsconfig: false,
        resolve: { conditionNames: ["@quorate/source", "node", "default"] },
        output: { file: child, codeSplitting: false },
      }),
    ]);
    const hasProxies = runtime.name !== "node-20";
    const servers = await startBrokenServers(await authority.issue("bucket"), hasProxies);
    writeFileSync(serversFile, JSON.stringify(servers));
    writeFileSync(caFile, authority.ca);
    const program = processes.start(node, [child, serversFile, join(client, "package.json")], {
      inherits: (name) => name === "PATH",
      env: { NODE_EXTRA_CA_CERTS: caFile, ...confinedTo(servers[0]?.endpoint ?? "", directory) },
    });
    expect(await program.printed(/^surprises: (.*)\n/m, 600_000)).toBe("[]");
    expect(servers.filter(({ wasReached }) => !wasReached)).toEqual([]);
    await program.printed(/^(closed)$/m, 300_000);
  },
);
