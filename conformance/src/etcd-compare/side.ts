import { Group } from "@quorate/bench/etcd-group";
import type { PeerProgram } from "@quorate/bench/peer-builds";
import { Connection } from "./connection.ts";
import { Mask } from "./mask.ts";
import {
  bytes,
  type CallStep,
  messageOf,
  type Outcome,
  type Step,
  textOf,
  type WatchStep,
} from "./step.ts";
import { WatchStream } from "./watch-stream.ts";

/** The status of gRPC for a broken connection, among other things. */
const unavailable = 14;

/** One of the two things that are compared: a fresh group, and a client of it. */
export class Side {
  /** How many answers to watches were fragments. */
  fragmentCount = 0;
  readonly #group: Group;
  readonly #connections: readonly Connection[];
  readonly #mask = new Mask();
  readonly #tokens = new Map<string, string>();
  readonly #streams = new Map<number, { stream: WatchStream; member: number }>();

  private constructor(group: Group) {
    this.#group = group;
    this.#connections = group.ports.map((port) => new Connection(port));
  }

  static async start(program: PeerProgram, size: number, flags: readonly string[]): Promise<Side> {
    return new Side(await Group.start(program, size, flags));
  }

  /** What comes of `step`, masked. */
  async perform(step: Step): Promise<Outcome> {
    const outcome = await (step.kind === "call" ? this.#call(step) : this.#watch(step));
    if (outcome.error === undefined) return outcome;
    const { code, message } = outcome.error;
    const isCutOff =
      code === undefined || code === unavailable || /RST_STREAM/.test(textOf(message));
    const crash = isCutOff ? await this.#group.crash(2000) : undefined;
    return crash === undefined ? outcome : { crash };
  }

  async stop(): Promise<void> {
    for (const { stream } of this.#streams.values()) stream.close();
    for (const connection of this.#connections) connection.close();
    await this.#group.stop();
  }

  async #call(step: CallStep): Promise<Outcome> {
    const { method, request, member } = step;
    if (!isLinearizable(step)) await this.#catchUp(member);
    const [connection, token] = [this.#connection(member), this.#token(step)];
    const outcome = await (step.isJson
      ? connection.callJson(method, request, token)
      : connection.call(method, request, token));
    if (outcome.answer === undefined) return outcome;
    if (method === "Authenticate") {
      this.#tokens.set(textOf(request["name"]), textOf(outcome.answer["token"]));
    }
    return { ...outcome, answer: this.#mask.apply(step, outcome.answer) };
  }

  async #watch(step: WatchStep): Promise<Outcome> {
    const { stream, member } = this.#streams.get(step.stream) ?? {
      stream: new WatchStream(this.#connection(step.member).open("Watch", this.#token(step))),
      member: step.member,
    };
    this.#streams.set(step.stream, { stream, member });
    await this.#catchUp(member);
    if (step.action === "create") {
      const answer = await stream.create(step.request);
      return "error" in answer ? { error: messageOf(answer["error"]) } : { answer };
    }
    await stream.settle();
    if (step.action === "cancel") await stream.cancel(textOf(step.request["watch_id"]));
    const outcome = stream.take();
    if (step.action === "close") {
      stream.close();
      this.#streams.delete(step.stream);
      this.fragmentCount += stream.fragmentCount;
    }
    return outcome;
  }

  /** Lets a member apply all that is committed, by a linearizable read whose answer does not matter. */
  async #catchUp(member: number): Promise<void> {
    if (this.#connections.length === 1) return;
    await this.#connection(member).call("Range", { key: bytes("\0") }, undefined);
  }

  #connection(member: number): Connection {
    const connection = this.#connections[member % this.#connections.length];
    if (connection === undefined) throw new RangeError(`There is no member ${member}`);
    return connection;
  }

  #token({ user, token }: Step): string | undefined {
    return user === undefined ? token : this.#tokens.get(user);
  }
}

/** Whether a member that lags must give the same answer as any other. */
function isLinearizable({ method, request }: CallStep): boolean {
  if (method === "Put" || method === "DeleteRange") return true;
  if (method === "Range") return request["serializable"] !== true;
  // A transaction without operations counts as serializable.
  const text = method === "Txn" ? JSON.stringify(request) : "";
  return text.includes('"request_') && !text.includes('"serializable"');
}
