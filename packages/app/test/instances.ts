import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import type { ProcessExit } from "../../../scripts/processes/subprocess.ts";
import { until } from "../../node/test/until.ts";

type Variables = Readonly<Record<string, string | undefined>>;

const timeoutMs = 180_000;
const application = fileURLToPath(new URL("instance-child.mjs", import.meta.url));

/** A process of instance-child.mjs. */
export class App {
  readonly process: Subprocess;
  #questionCount = 0;

  constructor(process: Subprocess) {
    this.process = process;
  }

  /** Waits until it has printed a match, and returns that, or its first group. */
  says(pattern: RegExp): Promise<string> {
    return this.process.printed(pattern, timeoutMs);
  }

  async ready(): Promise<this> {
    await this.says(/^ready$/m);
    return this;
  }

  ask(line: string): Promise<string> {
    const number = ++this.#questionCount;
    this.process.write(`${number} ${line}\n`);
    return this.says(new RegExp(`^${number}: (.*)\n`, "m"));
  }

  /** Asks again and again, until it gets `answer`. */
  answers(line: string, answer: string): Promise<void> {
    return until(`${line}: ${answer}`, async () => (await this.ask(line)) === answer, timeoutMs);
  }

  /** Also waits for the end of a joint configuration, in which the group still needs its former voters. */
  seesVoters(count: number): Promise<void> {
    return this.answers("settledVoters", `${count}`);
  }

  /**
   * Waits until both instances of its group vote. A single voter lets one newcomer wait for a minute, but
   * takes two at once. So `third` joins them, and leaves again.
   */
  async getsSecondVoter(third: App): Promise<void> {
    await third.ready();
    await this.seesVoters(3);
    await third.process.stop("SIGTERM");
    await this.seesVoters(2);
    // A member without a leader ends without leaving. This read waits for one.
    await this.ask("keys");
  }

  /** Makes its member the leader of the group. */
  async takeOver(): Promise<void> {
    await this.answers("takeOver", await this.ask("status id"));
  }

  /** Lets it end in the way that its variable `END` names. */
  end(): Promise<ProcessExit> {
    return this.process.stop("SIGUSR2");
  }

  /** The origins of the groups that it has been in. */
  get origins(): string[] {
    return Array.from(this.process.output.matchAll(/^joined (\w+)/gm), ([, origin = ""]) => origin);
  }
}

/** The working directory of one test, and how to start applications in it. */
export interface Machine {
  readonly directory: string;
  readonly start: (variables: Variables, ...words: string[]) => App;
}

export async function newMachine(context: TestContext): Promise<Machine> {
  const processes = testProcesses(context);
  const directory = processes.directory();
  const start = (variables: Variables, ...words: string[]): App =>
    new App(
      processes.node([application, ...words], {
        cwd: directory,
        inherits: (name) => !/^(QUORATE|AWS)_/.test(name),
        env: { ...variables, NODE_ENV: "test" },
        input: "open",
      }),
    );
  return { directory, start };
}

/** Resolves once all are ready. */
export function allReady<One extends App>(apps: readonly One[]): Promise<One[]> {
  return Promise.all(apps.map((app) => app.ready()));
}
