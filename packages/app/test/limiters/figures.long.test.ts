// Only the application's thread knows how many calls it has answered at once.
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { test } from "vitest";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { newMachine } from "../instances.ts";

const command = fileURLToPath(new URL("../../../../bin/quorate.js", import.meta.url));

test.for(["1", "0"])(
  "the status and the metrics count the calls with a tolerance, with QUORATE_THREAD=%s",
  { timeout: 360_000 },
  async (thread, context) => {
    const { expect } = context;
    const { start } = await newMachine(context);
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const variables = { QUORATE_DISCOVER: "local", QUORATE_HTTP: address, QUORATE_THREAD: thread };
    const app = await start(variables).ready();
    const get = (path: string) => fetchFresh(`http://${address}${path}`);
    const printed = async (): Promise<string> => {
      const run = testProcesses(context).node(
        [command, "status", "--endpoints", `http://${address}`],
        {
          inherits: (name) => !name.startsWith("QUORATE_"),
        },
      );
      await run.exited;
      expect(run.output).toContain("store: format");
      return run.output;
    };
    expect(await printed()).not.toContain("rate limits:");
    expect(await app.ask("tolerance")).toBe("null");

    const callCount = Number(await app.ask("limitUntil answered"));
    const tolerance = { callCount, atOnceCount: 1 };
    expect(JSON.parse(await app.ask("tolerance"))).toEqual(tolerance);
    expect(await (await get("/v1/status")).json()).toMatchObject({ store: { tolerance } });
    const metrics = await (await get("/metrics")).text();
    expect(metrics).toContain(`\nquorate_store_tolerant_calls_total ${callCount}\n`);
    expect(metrics).toContain("\nquorate_store_tolerant_calls_at_once_total 1\n");
    expect(await printed()).toContain(
      `${Math.floor(100 / callCount)}% of its calls with a tolerance at once (1 of ${callCount})`,
    );
  },
);
