import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { ignoreError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { startOwn } from "../../../app/test/own-replicas.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { runHere } from "../../test/run-here.ts";
import { defaultHttpPort } from "./options.ts";

test("an application in the working directory wins over a server at the default port", async () => {
  const folder = await temporaryDirectory();
  const dataDir = join(folder, "quorate-data");
  await startOwn({ dataDir });
  const server = createServer((socket) => socket.destroy()).listen(defaultHttpPort, "127.0.0.1");
  // If the port is taken, a server listens there all the same.
  await once(server, "listening").catch(ignoreError);
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(folder);
  onTestFinished(() => {
    cwd.mockRestore();
    server.close();
  });
  expect((await runHere(["status"])).stdout).toContain(`dir:${dataDir}`);
});
