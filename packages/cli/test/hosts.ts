// Hosts of the published `startHost` in this process, for the tests of the commands that operate them.
import type { StateMachine } from "@quorate/runtime";
import { expect, onTestFinished } from "vitest";
import { startHost } from "../../app/src/host/start.ts";
import { Notes, patiently } from "../../app/test/own-replicas.ts";
import type { HostOptions } from "../../node/src/host/options.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import type { Ended } from "./command-process.ts";
import { runHere } from "./run-here.ts";

/** A host that runs until the test ends. */
export interface OwnHostRun {
  readonly host: Awaited<ReturnType<typeof startHost>>;
  readonly address: string;
  readonly dataDir: string;
  readonly endpoint: string;
  /** The latest state machine of each name. */
  readonly machines: Map<string, Notes>;
  /** Runs the command in this process, with the host as its endpoint. */
  readonly quorate: (...words: string[]) => Promise<Ended>;
  /** Creates a group, and writes `notes` to it. */
  readonly write: (name: string, ...notes: string[]) => Promise<void>;
  readonly read: (name: string) => Promise<readonly string[]>;
}

/** Starts a host, which is a cluster of its own unless `options` say otherwise. */
export async function startOwnHost(
  options: Partial<HostOptions> = {},
  onMachine: (machine: Notes, name: string) => void = () => {},
): Promise<OwnHostRun> {
  const { id = 1, dataDir = await temporaryDirectory() } = options;
  const [address = ""] = await freeAddresses(1);
  const machines = new Map<string, Notes>();
  const groups = (name: string) => ({
    stateMachine: (): StateMachine<null, readonly string[]> => {
      const machine = new Notes();
      machines.set(name, machine);
      onMachine(machine, name);
      return machine;
    },
  });
  const host = await startHost({
    id,
    cluster: { [id]: address },
    dataDir,
    tickMs: 20,
    groups,
    onError() {},
    ...options,
  });
  onTestFinished(() => host.close());
  const endpoint = `dir:${dataDir}`;
  return {
    host,
    address,
    dataDir,
    endpoint,
    machines,
    quorate: (...words) => runHere([...words, "--endpoints", endpoint]),
    async write(name, ...notes) {
      const replica = await host.replica(name, { ...groups(name), create: true });
      for (const note of notes) await replica.propose(note, patiently);
    },
    async read(name) {
      const replica = await host.replica(name, groups(name));
      return (await replica.read(null, patiently)).answer;
    },
  };
}

/** Waits, as an operator's script would, until `quorate status` exits with `status`. */
export async function untilStatus({ quorate }: OwnHostRun, status: number): Promise<void> {
  const look = async (): Promise<unknown> => (await quorate("status")).exit.status;
  await expect.poll(look, { timeout: patiently.timeoutMs }).toBe(status);
}

/** The exit status, and then all that the command has written. */
export function outcomeOf({ exit, stdout, stderr }: Ended): string {
  return `${exit.status} ${stdout}${stderr}`;
}
