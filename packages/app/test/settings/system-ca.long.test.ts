import { once } from "node:events";
import { symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createServer } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { installedClient, startMinio } from "../../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { Authority } from "../../../node/test/certificates.ts";
import { App } from "../instances.ts";

const application = fileURLToPath(new URL("../instance-child.mjs", import.meta.url));

/** Puts TLS in front of the server at `url`, and returns the new URL. */
async function behindTls(url: string, authority: Authority): Promise<string> {
  const server = createServer(await authority.issue("bucket"), (socket) => {
    pipeline(socket, connect(Number(new URL(url).port), "127.0.0.1"), socket, () => {});
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("with --use-system-ca, the thread reaches a bucket that only the system trusts", async () => {
  // On Linux, `SSL_CERT_FILE` names the system's authorities.
  needs("Linux");
  const processes = testProcesses();
  const [cwd, authority] = [processes.directory(), await Authority.create()];
  symlinkSync(join(await installedClient(), "node_modules"), join(cwd, "node_modules"));
  writeFileSync(join(cwd, "ca.pem"), authority.ca);
  const { bucket, variables } = await startMinio(processes);
  const env = {
    ...variables,
    AWS_ENDPOINT_URL_S3: await behindTls(variables["AWS_ENDPOINT_URL_S3"] ?? "", authority),
    SSL_CERT_FILE: join(cwd, "ca.pem"),
    QUORATE_DISCOVER: "local",
    QUORATE_BACKUP: `s3://${bucket}/shop`,
  };
  const start = (flags: readonly string[], NODE_OPTIONS = ""): App =>
    new App(
      processes.start(process.execPath, [...flags, application], {
        cwd,
        inherits: () => false,
        env: { ...env, NODE_OPTIONS, QUORATE_DATA_DIR: processes.directory() },
        input: "open",
      }),
    );
  const outcome = /^ready$|certificate/m;

  const plain = start([]);
  expect(await plain.says(outcome)).toBe("certificate");
  await plain.process.kill();
  const first = start(["--use-system-ca"]);
  expect(await first.says(outcome)).toBe("ready");
  await first.ask("put a");
  await first.process.stop();
  expect(await start([], "--use-system-ca").ask("keys")).toBe("a");
});
