import type { ProcessGroup, Subprocess } from "@quorate/scripts/processes";
import { measured } from "./measured.ts";

/** The longest time that a process may take to answer, in milliseconds. */
const answerMsMax = 900_000;

/** What a process can be asked to do. It answers with numbers. */
export type Task = (...given: number[]) => Promise<number[]>;

/** What a process says when it is ready, and after each task. */
export interface Answer {
  readonly answer: readonly number[];
}

/** An instance of an application, which does one task at a time and answers with numbers. */
export class TaskProcess<Name extends string> {
  readonly ready: Promise<unknown>;
  readonly child: Subprocess;

  /** Starts `program`, and sends it `launch` as its first message. */
  constructor(processes: ProcessGroup, program: URL, launch: object) {
    // To read the machine's authorities doubles the time in which Node.js starts.
    // Outside production, typed state rehearses each command.
    const env = { NODE_EXTRA_CA_CERTS: "", NODE_ENV: "production" };
    this.child = processes.fork([...process.execArgv, ...measured(program)], { env });
    this.child.send(launch);
    this.ready = this.#answer();
  }

  get pid(): number {
    return this.child.pid;
  }

  ask(task: Name, ...given: number[]): Promise<readonly number[]> {
    this.child.send([task, ...given]);
    return this.#answer();
  }

  async #answer(): Promise<readonly number[]> {
    return (await this.child.nextMessage<Answer>((said) => "answer" in said, answerMsMax)).answer;
  }
}
