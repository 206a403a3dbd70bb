import { besidePage } from "../parts/served.ts";
import type { Reply, Request } from "../runs/session.ts";

/** How long a worker may take for one request, in milliseconds. */
const replyMsMax = 300_000;
/** How many requests may wait; further ones are dropped, like keys that are pressed too fast. */
const waitingCountMax = 64;

/** Sends requests to a worker of its own, one at a time. */
export class WorkerLine {
  readonly #worker = new Worker(besidePage("assets/dashboard-worker.js"), {
    type: "module",
  });
  readonly #onReply: (request: Request, reply: Reply) => void;
  /** The first one is being answered. */
  readonly #requests: Request[] = [];
  #deadline: ReturnType<typeof setTimeout> | undefined;

  constructor(onReply: (request: Request, reply: Reply) => void) {
    this.#onReply = onReply;
    this.#worker.addEventListener("message", ({ data }: MessageEvent<Reply>) =>
      this.#receive(data),
    );
    this.#worker.addEventListener("error", () => {
      this.#giveUp("the simulator could not be loaded, or has crashed: load the page again");
    });
  }

  get isIdle(): boolean {
    return this.#requests.length === 0;
  }

  /** The requests that have no reply yet, in order. */
  get requests(): readonly Request[] {
    return this.#requests;
  }

  /** Of successive requests to `go` somewhere that have to wait, only the last one is sent. */
  ask(request: Request): void {
    const requests = this.#requests;
    if (request.kind === "go" && requests.length > 1 && requests.at(-1)?.kind === "go") {
      requests.pop();
    }
    if (requests.length > waitingCountMax) return;
    if (requests.push(request) === 1) this.#sendNext();
  }

  close(): void {
    clearTimeout(this.#deadline);
    this.#requests.length = 0;
    this.#worker.terminate();
  }

  #sendNext(): void {
    const [request] = this.#requests;
    if (request === undefined) return;
    this.#deadline = setTimeout(() => {
      this.#giveUp(`the simulator has not answered for ${replyMsMax / 60_000} minutes`);
    }, replyMsMax);
    this.#worker.postMessage(request, []);
  }

  #receive(reply: Reply): void {
    clearTimeout(this.#deadline);
    const request = this.#requests.shift();
    this.#sendNext();
    if (request !== undefined) this.#onReply(request, reply);
  }

  #giveUp(error: string): void {
    const [request = { kind: "go", position: 0 }] = this.#requests;
    this.close();
    this.#onReply(request, { error });
  }
}
