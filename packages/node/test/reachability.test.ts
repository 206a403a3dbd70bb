import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { machineAnswers } from "../src/addresses/reachability.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const host = "127.0.0.1";

/** A process that listens, and has a backlog of few connections that it did not accept yet. */
const listener = `
  const server = require("node:net").createServer();
  server.listen({ host: "${host}", port: 0, backlog: 1 }, () => console.log(server.address().port));
`;

test("a machine answers for a process that is stopped, until nothing more fits", async () => {
  needs("Linux");
  const child = testProcesses().node(["-e", listener]);
  const port = Number(await child.firstLine());
  const address = { host, port };
  child.signal("SIGSTOP");
  expect(await machineAnswers(address, 10_000)).toBe(true);
  // To the kernel, this is the same as no machine: packets get lost.
  const answers: boolean[] = [];
  while (!answers.includes(false)) answers.push(await machineAnswers(address, 200));
  expect(answers.length).toBeLessThan(10);
});

test("a machine that refuses a connection does not answer for a process", async () => {
  const [nowhere = ""] = await freeAddresses(1);
  expect(await machineAnswers({ host, port: Number(nowhere.split(":")[1]) }, 10_000)).toBe(false);
});
