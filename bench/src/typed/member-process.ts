import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { type ReplicatedReplica, startReplica } from "quorate";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import type { Task } from "../task-process.ts";
import type { MemberLaunch } from "./members.ts";
import { queryCount, values } from "./values.ts";
import { putsThrough, serveTasks, writeTask } from "./writer.ts";

/** What a replica of typed state can be asked to do. */
export type MemberTask = "leads" | "write" | "listen" | "watch" | "unwatch";

/** Serves clients, and answers with the port. */
async function listen(replica: ReplicatedReplica): Promise<number[]> {
  const handler = values.handler(replica, { access: (_: IncomingMessage) => "everybody" });
  const ports = await freePorts(1);
  const server = createServer((request, response) => void handler(request, response));
  await once(server.listen(at(ports, 0), "127.0.0.1"), "listening");
  return [...ports];
}

function watchTasks(replica: ReplicatedReplica): Record<"watch" | "unwatch", Task> {
  let stop = new AbortController();
  let loops: Promise<number>[] = [];
  /** Resolves with the number of answers after the first. */
  const follow = async (part: number, onAnswer: () => void): Promise<number> => {
    let changeCount = -1;
    for await (const _ of values.watch(replica, { signal: stop.signal }).putsOf(part)) {
      changeCount += 1;
      onAnswer();
    }
    return changeCount;
  };
  return {
    /** Starts watchers, and answers when each has the present answer. */
    async watch(count = 0) {
      stop = new AbortController();
      const firsts = Array.from({ length: count }, () => Promise.withResolvers<void>());
      loops = firsts.map(({ resolve }, place) => follow(place % queryCount, resolve));
      await Promise.all(firsts.map(({ promise }) => promise));
      return [];
    },
    /** Ends them, and answers with the number of changes that each has seen. */
    unwatch() {
      stop.abort();
      return Promise.all(loops);
    },
  };
}

await serveTasks<MemberLaunch, MemberTask>(async (launch) => {
  const replica = await startReplica({ ...launch, stateMachine: values });
  return {
    leads: async () => [Number(replica.status().role === "leader")],
    write: writeTask(putsThrough(values.on(replica).put)),
    listen: () => listen(replica),
    ...watchTasks(replica),
  };
});
