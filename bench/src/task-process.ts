import type { ProcessGroup, ProcessOptions, Subprocess } from "@quorate/scripts/processes";

/** The longest time that a process may take to answer, in milliseconds. */
const answerMsMax = 900_000;

/** What a process says when it is ready, and after each task. */
export interface Answer {
  readonly answer: readonly number[];
}

/** An instance of an application, which does one task at a time and answers with numbers. */
export class TaskProcess<Task extends string> {
  /** Resolves with the milliseconds from its start until it was ready. */
  readonly ready: Promise<number>;
  readonly child: Subprocess;

  /** Starts `program`, and sends it `launch` as its first message. */
  constructor(processes: ProcessGroup, program: URL, launch: object, setting: ProcessOptions = {}) {
    const startMs = performance.now();
    // To read the machine's authorities doubles the time in which Node.js starts.
    const env = { NODE_EXTRA_CA_CERTS: "", ...setting.env };
    this.child = processes.fork([...process.execArgv, "--expose-gc", program], { ...setting, env });
    this.child.send(launch);
    this.ready = this.#answer().then(() => performance.now() - startMs);
  }

  get pid(): number {
    return this.child.pid;
  }

  ask(task: Task, ...given: number[]): Promise<readonly number[]> {
    this.child.send([task, ...given]);
    return this.#answer();
  }

  async #answer(): Promise<readonly number[]> {
    return (await this.child.nextMessage<Answer>((said) => "answer" in said, answerMsMax)).answer;
  }
}
