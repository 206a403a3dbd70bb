import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "rolldown";
import { expect, test } from "vitest";
import { confinedTo, installedClient, oldestClient } from "../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { startBrokenServers } from "./broken-connections.ts";
import { Authority } from "./certificates.ts";

const setups = [
  { name: "the tested client", install: installedClient },
  { name: "the oldest client", install: oldestClient },
];

test.for(setups)(
  "with $name, no failure of a bucket or a proxy ends the process, or leaves a connection open",
  async ({ install }) => {
    const processes = testProcesses();
    const directory = processes.directory();
    const [child, serversFile, caFile] = ["child.mjs", "servers.json", "ca.pem"].map((name) =>
      join(directory, name),
    ) as [string, string, string];
    const [client, authority] = await Promise.all([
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
    const servers = await startBrokenServers(await authority.issue("bucket"));
    writeFileSync(serversFile, JSON.stringify(servers));
    writeFileSync(caFile, authority.ca);
    const program = processes.start(
      process.execPath,
      [child, serversFile, join(client, "package.json")],
      {
        inherits: (name) => name === "PATH",
        env: { NODE_EXTRA_CA_CERTS: caFile, ...confinedTo(servers[0]?.endpoint ?? "", directory) },
      },
    );
    expect(await program.printed(/^surprises: (.*)\n/m, 600_000)).toBe("[]");
    expect(servers.filter(({ wasReached }) => !wasReached)).toEqual([]);
    await program.printed(/^(closed)$/m, 300_000);
  },
);
