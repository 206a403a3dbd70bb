import { Client } from "@quorate/client";
import { endpointIn } from "@quorate/client/internal";
import { listenInDirectory } from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import type { ClientSettings } from "../shell/client.ts";
import { fetchReports, renderReports } from "./status-command.ts";

test("an instance that accepts the connection and stays silent is not said to need a start", async () => {
  const [paused, empty] = [await temporaryDirectory(), await temporaryDirectory()];
  const endpoints = [paused, empty].map(endpointIn);
  const client = new Client({ endpoints });
  onTestFinished(
    await listenInDirectory(paused, "0123456789abcdef", (socket) => void socket.resume()),
  );
  onTestFinished(() => client.close());
  // This time counts from the connection, so it can be short on any machine.
  const status = client.status.bind(client);
  vi.spyOn(client, "status").mockImplementation((at, options) =>
    status(at, { ...options, answerMs: 1 }),
  );
  const settings: ClientSettings = { endpoints, timeoutMs: 60_000 };
  const reports = await fetchReports(client, settings);
  expect(renderReports(reports.slice(0, 1))).toMatch(/at a breakpoint.*ask another member\.\n/);
  expect(renderReports(reports.slice(1))).toContain("to do: Start the nodes there");
  expect(renderReports(reports.slice(1))).toContain("adminSocket: false");
  expect(renderReports(reports)).toMatch(/at a breakpoint.*Start the other nodes/);
});
