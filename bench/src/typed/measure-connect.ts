import { Client } from "quorate/client";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { TaskProcess } from "../task-process.ts";
import type { ClientLaunch } from "./client-process.ts";
import type { MemberTask } from "./member-process.ts";
import { leaderAmong, newLaunches, startMembers } from "./members.ts";
import { compareInTurns, type Contender, type Pace, turnOf } from "./turns.ts";

const memberProgram = new URL("member-process.ts", import.meta.url);
const clientProgram = new URL("client-process.ts", import.meta.url);
const command = new URL("../../../bin/quorate.js", import.meta.url);
const callerCount = 64;

/** Three processes that serve clients. */
interface Servers {
  /** The URL of the leader. */
  readonly endpoint: string;
  readonly members: readonly { readonly pid: number }[];
}

/** Compares the client of typed state with that of the store. Each calls the leader of three. */
export function measureConnect(dir: string, pace: Pace): Promise<Figure[]> {
  return ProcessGroup.with(async (processes) => {
    const turnAt = async (
      kind: ClientLaunch["kind"],
      { endpoint, members }: Servers,
    ): Promise<Contender["turn"]> => {
      const launch: ClientLaunch = { kind, endpoint };
      const client = new TaskProcess<"write">(processes, clientProgram, launch);
      await client.ready;
      return turnOf(client, members, callerCount);
    };
    const typed = await turnAt("typed", await startTyped(processes, dir));
    const store = await turnAt("store", await startStore(processes, dir));
    const contenders = [
      { name: "connect", turn: typed },
      { name: "the store's client", ratioMin: 0.5, turn: store },
    ];
    return compareInTurns(`puts through connect, ${callerCount} callers`, contenders, pace);
  });
}

async function startTyped(processes: ProcessGroup, dir: string): Promise<Servers> {
  const members = await startMembers<MemberTask>(processes, dir, memberProgram);
  const port = at(await at(members, 0).ask("listen"), 0);
  return { endpoint: `http://127.0.0.1:${port}`, members };
}

async function startStore(processes: ProcessGroup, dir: string): Promise<Servers> {
  const launches = await newLaunches(processes, dir);
  const addresses = (await freePorts(launches.length)).map((port) => `127.0.0.1:${port}`);
  const members = launches.map(({ id, cluster, dataDir }, place) => {
    const list = Object.entries(cluster).map((entry) => entry.join("="));
    const flags = { id, cluster: list.join(), "data-dir": dataDir, http: at(addresses, place) };
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    // The server would take further options from these variables.
    const inherits = (name: string): boolean => !name.startsWith("QUORATE_");
    return processes.node([command, "serve", "--http-rate=0", ...args], { inherits });
  });
  const endpoints = addresses.map((address) => `http://${address}`);
  const client = new Client({ endpoints });
  const endpoint = await leaderAmong(endpoints, (each) =>
    client.status(each).then(
      ({ role }) => role === "leader",
      // It does not listen yet.
      () => false,
    ),
  ).finally(() => client.close());
  return { endpoint, members };
}
