import { expect } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "./until.ts";

/** What the clients of all hosts were told, and what the hosts have reported to `onError`. */
export class WriteOutcomes {
  readonly acknowledged: string[] = [];
  readonly refused: string[] = [];
  readonly errors: string[] = [];

  /** Starts a burst of writes at `host`, and returns in its midst, once twenty are acknowledged. */
  async by(host: HostProcess): Promise<void> {
    const { run } = host;
    await host.ask("burst");
    const before = this.acknowledged.length;
    const since = (): string[] => this.acknowledged.slice(before);
    return until(`${run} has written`, () => {
      return since().filter((key) => key.startsWith(run)).length >= 20;
    });
  }

  /** Expects the answer to `read` to have each acknowledged write once, and none that was refused. */
  expectIn(answer: unknown): void {
    const times = new Map(Object.entries(answer ?? {}));
    expect(this.acknowledged.filter((key) => !times.has(key))).toEqual([]);
    expect(this.refused.filter((key) => times.has(key))).toEqual([]);
    expect(new Set(times.values())).toEqual(new Set([1]));
  }
}

/** A process of `host-child.mjs`. */
export interface HostProcess {
  readonly run: string;
  /** Calls are made one at a time, and the first waits for its shards. */
  ask(call: string, argument?: unknown): Promise<unknown>;
  kill(): Promise<unknown>;
  /** Resolves with its exit status. */
  readonly exit: Promise<unknown>;
}

/** The options of the host, and what `host-child.mjs` needs besides. */
interface HostProcessSettings {
  /** The name of this process, with which its keys begin. */
  readonly run: string;
  /** How many shards there are. */
  readonly count: number;
  /** How many of its four clients also write between bursts. By default, all do. */
  readonly steadyCount?: number;
  /** What it imports in the place of `quorate`. */
  readonly library?: string;
  readonly [option: string]: unknown;
}

interface Told {
  readonly acknowledged?: string;
  readonly refused?: string;
  readonly error?: string;
  readonly answer?: unknown;
}

/** Starts `host-child.mjs`, which ends with the running test. */
export function startHostProcess(
  settings: HostProcessSettings,
  writes: WriteOutcomes,
): HostProcess {
  const program = new URL("host-child.mjs", import.meta.url);
  const child = testProcesses().fork([program, JSON.stringify(settings)]);
  child.onMessage(({ acknowledged, refused, error }: Told) => {
    if (acknowledged !== undefined) writes.acknowledged.push(acknowledged);
    else if (refused !== undefined) writes.refused.push(refused);
    else if (error !== undefined) writes.errors.push(error);
  });
  const answered = async (): Promise<unknown> =>
    (await child.nextMessage((told: Told) => "answer" in told)).answer;
  const started = answered();
  // If the start fails, `ask` rejects.
  started.catch(() => {});
  const ask = async (call: string, argument?: unknown): Promise<unknown> => {
    await started;
    child.send({ call, argument });
    return answered();
  };
  const exit = child.exited.then(({ status }) => status);
  return { run: settings.run, ask, kill: () => child.kill(), exit };
}
