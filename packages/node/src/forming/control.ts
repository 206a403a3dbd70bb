// The control socket, through which the command reaches an instance that has no replica, no store or no HTTP.
// Only the owner of the data directory can connect, who could also replace the log.
//
// A request is one line with the word `plan` or `continue`. The answer is one JSON object, after which the
// instance hangs up. Commands of other versions use this too, so words and fields may only be added.
import type { Socket } from "node:net";
import { resolve } from "node:path";
import { isErrorCode, messageOf, RaftError } from "@quorate/core";
import type { ContinuationPlan, Instance } from "@quorate/forming";
import { Scope, shortListOf } from "@quorate/runtime";
import {
  decodeJson,
  kindOf,
  objectOf,
  oneOf,
  optional,
  type Shape,
  text,
  whole,
} from "@quorate/wire";
import { connectInDirectory, controlLabel, listenInDirectory } from "../disk/member-sockets.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";

/** What an instance says of itself, once it has done what was requested. */
export interface ControlReport {
  readonly plan: ContinuationPlan;
  /** Undefined if the instance serves. */
  readonly waitsFor: string | undefined;
}

type Answer =
  | ({ readonly kind: "report" } & ControlReport)
  | { readonly kind: "error"; readonly code: string; readonly reason: string };

type Controlled = Pick<Instance<never, unknown>, "status" | "planContinuation" | "continue">;

/** How long a connection may be silent before its request is complete, in milliseconds. */
const requestMs = 10_000;
/** The maximum lengths of a request and of an answer, in characters. */
const requestLengthMax = 64;
const answerLengthMax = 1 << 20;
const connectionCountMax = 64;

const answerShape: Shape<Answer> = kindOf<Answer>({
  report: objectOf({
    kind: oneOf("report"),
    plan: objectOf({
      action: oneOf("none", "impossible", "resume", "continue"),
      summary: text,
      missing: shortListOf(objectOf({ id: whole, address: text })),
      risks: shortListOf(text),
    }),
    waitsFor: optional(text),
  }),
  error: objectOf({ kind: oneOf("error"), code: text, reason: text }),
});

/** The instance's end of the control socket. It keeps no process alive. */
export class ControlSocket {
  /** The data directory, as an absolute path. */
  readonly directory: string;
  readonly #connections = new Set<Socket>();
  #instance: Controlled | undefined;
  /** The order in force. A command that is run again after Ctrl-C waits for the same one. */
  #order: Promise<void> | undefined;
  #remove: (() => Promise<void>) | undefined;

  constructor(directory: string) {
    this.directory = resolve(directory);
  }

  /** Starts to listen. If the directory cannot hold a private socket, the instance warns, and runs without one. */
  async listen(warn: (error: unknown) => void): Promise<void> {
    const accept = (socket: Socket): void => this.#accept(socket);
    const listening = listenInDirectory(this.directory, controlLabel, accept, warn);
    await listening.then((remove) => (this.#remove = remove), warn);
  }

  /** Answers for `instance` from now on. */
  attach(instance: Controlled): void {
    this.#instance = instance;
  }

  /** Removes the socket, and ends its connections. Never rejects, and is safe to call again. */
  async close(): Promise<void> {
    for (const socket of this.#connections) socket.destroy();
    await this.#remove?.();
  }

  #accept(socket: Socket): void {
    const instance = this.#instance;
    const hangUp = (): void => void socket.destroy();
    socket.unref().on("error", hangUp).once("end", hangUp);
    if (instance === undefined || this.#connections.size >= connectionCountMax) return hangUp();
    this.#connections.add(socket);
    socket.once("close", () => this.#connections.delete(socket));
    let line = "";
    const onData = (chunk: string): void => {
      line += chunk;
      if (line.length > requestLengthMax) return hangUp();
      if (!line.endsWith("\n")) return;
      socket.setTimeout(0).off("data", onData);
      void this.#answer(instance, line.trim()).then((answer) =>
        socket.end(JSON.stringify(answer), hangUp),
      );
    };
    socket.setTimeout(requestMs).once("timeout", hangUp).setEncoding("utf8").on("data", onData);
  }

  async #answer(instance: Controlled, request: string): Promise<Answer> {
    try {
      if (request === "continue") {
        await (this.#order ??= instance.continue().finally(() => (this.#order = undefined)));
      } else if (request !== "plan") {
        throw new RaftError(
          "unknown_message",
          "the instance does not know this request: use the command of its version",
        );
      }
      return {
        kind: "report",
        plan: instance.planContinuation(),
        waitsFor: instance.status().waitsFor,
      };
    } catch (error) {
      const { code, reason } =
        error instanceof RaftError ? error : { code: "stopped", reason: messageOf(error) };
      return { kind: "error", code, reason };
    }
  }
}

/**
 * Sends `request` to the instance that runs in `directory`. Rejects as `connectInDirectory` and
 * `Instance.continue` do, with `deadline_exceeded` if no answer comes, and with `malformed`.
 */
export async function askInDirectory(
  directory: string,
  request: "plan" | "continue",
  timeoutMs: number,
): Promise<ControlReport> {
  const { socket, pid } = await connectInDirectory(directory, "control");
  const received = new Promise<string>((done) => {
    let answerText = "";
    socket.setEncoding("utf8").on("data", (chunk: string) => {
      answerText += chunk;
      if (answerText.length > answerLengthMax) socket.destroy();
    });
    socket.once("close", () => done(answerText)).write(`${request}\n`);
  });
  const json = await new Scope(new UnfakedClock()).within(timeoutMs, received);
  socket.destroy();
  if (json !== undefined && json !== "") return decodeControlAnswer(json);
  const what =
    json === undefined
      ? `has not answered within ${Math.round(timeoutMs) / 1000} s, and may be suspended or blocked`
      : "has hung up without an answer, and may have ended";
  throw new RaftError(
    "deadline_exceeded",
    `process ${pid} ${what}: try again, or in another instance`,
  );
}

/** Returns the report in an answer. Throws the error in it, or `malformed`. */
export function decodeControlAnswer(json: string): ControlReport {
  const answer = decodeJson(json, "the instance's answer", answerShape, (problem) => {
    throw new RaftError("malformed", `${problem}: use the command of that instance's version`);
  });
  if (answer.kind === "report") return answer;
  throw new RaftError(isErrorCode(answer.code) ? answer.code : "malformed", answer.reason);
}
