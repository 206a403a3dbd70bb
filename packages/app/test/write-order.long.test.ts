import { at } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

const child = new URL("write-order-child.mjs", import.meta.url);

test.for([{}, { thread: false }])(
  "the puts of a follower keep their order when the leader crashes amid them, with the options %o",
  { timeout: 0 },
  async (options) => {
    const processes = testProcesses();
    const ports = await freePorts(3);
    const cluster = Object.fromEntries(
      ports.map((port, place) => [place + 1, `127.0.0.1:${port}`]),
    );
    const members = [1, 2, 3].map((id) => {
      const dataDir = processes.directory();
      return processes.fork([child, JSON.stringify({ id, cluster, dataDir, ...options })]);
    });
    await Promise.all(members.map((member) => member.nextMessage()));
    const [leader, writer] = [at(members, 0), at(members, 1)];
    leader.send("lead");
    await leader.nextMessage();

    // The pause makes sure that the leader has answered none of the puts when it crashes.
    leader.signal("SIGSTOP");
    const sent = writer.nextMessage();
    const ended = writer.nextMessage<{ revisions: number[]; version: number }>(
      (message) => typeof message === "object",
    );
    writer.send("put");
    await sent;
    await leader.kill();
    const { revisions, version } = await ended;
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
    expect(version).toBe(19);
  },
);
