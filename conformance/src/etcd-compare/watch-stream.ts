import { setTimeout as sleep } from "node:timers/promises";
import type { ClientDuplexStream } from "@grpc/grpc-js";
import { failureOf, waitMsMax } from "./connection.ts";
import { maskHeaders } from "./mask.ts";
import { type Json, listOf, type Message, messageOf, revisionOf, textOf } from "./step.ts";

/** The id in answers that are about no watch, or about all. */
const noWatch = "-1";

/** What is known of a watch that has not been cancelled by its client. */
interface Watch {
  readonly startRevision: number;
  readonly mayFragment: boolean;
  isEnded: boolean;
  /** The revision of the last event of the last complete answer. */
  completeRevision: number;
}

/**
 * A stream of watches, which turns what arrives into something that depends neither on timing nor on how
 * events are batched: for each watch, its events and other answers in their order, and any broken promises.
 */
export class WatchStream {
  /** How many answers were fragments. */
  fragmentCount = 0;
  readonly #stream: ClientDuplexStream<object, object>;
  readonly #watches = new Map<string, Watch>();
  #heard: Record<string, Json[]> = {};
  #creating: { request: Message; resolve: (answer: Message) => void } | undefined;
  #progress: Message | undefined;
  #end: Message | undefined;

  constructor(stream: ClientDuplexStream<object, object>) {
    this.#stream = stream;
    stream.on("data", (answer: unknown) => this.#receive(maskHeaders(messageOf(answer))));
    stream.on("error", (error) => this.#finish(failureOf(error)));
    stream.on("end", () => this.#finish({ error: { message: "the stream has ended" } }));
  }

  /** The answer to a request to create a watch, or why the stream has ended. */
  async create(request: Message): Promise<Message> {
    if (this.#end !== undefined) return this.#end;
    const timer = setTimeout(() => this.#finish({ error: { message: "no answer" } }), waitMsMax);
    const answer = await new Promise<Message>((resolve) => {
      this.#creating = { request, resolve };
      this.#stream.write({ create_request: request });
    });
    clearTimeout(timer);
    return answer;
  }

  /** Cancels a watch, which need not exist. `take` has the answer. */
  async cancel(id: string): Promise<void> {
    this.#send({ cancel_request: { watch_id: id } });
    await this.#roundTrip();
    this.#watches.delete(id);
  }

  /**
   * Waits until all events so far have arrived, which an answer about progress says. There is none while a
   * watch is compacted or waits for a future revision, so those are cancelled.
   */
  async settle(): Promise<void> {
    const deadline = performance.now() + waitMsMax;
    const revision = await this.#roundTrip();
    const stuck = (): string[] =>
      [...this.#watches]
        .filter(([, watch]) => watch.isEnded || watch.startRevision > revision)
        .map(([id]) => id);
    this.#progress = undefined;
    for (let pauseMs = 1; this.#end === undefined; pauseMs = Math.min(2 * pauseMs, 50)) {
      for (const id of stuck()) await this.cancel(id);
      if (this.#watches.size === 0) return;
      // etcd drops the request while a watch is behind.
      this.#send({ progress_request: {} });
      await this.#roundTrip();
      if (this.#progress === undefined) await sleep(pauseMs);
      if (this.#progress !== undefined && stuck().length === 0) {
        this.#note("progress", this.#progress);
        await this.#roundTrip();
        return;
      }
      if (performance.now() > deadline) this.#finish({ error: { message: "no progress" } });
    }
  }

  /** What has arrived since the last call, by the ids of the watches. */
  take(): Message {
    const heard = this.#heard;
    this.#heard = {};
    return { watches: heard, ...this.#end };
  }

  close(): void {
    this.#stream.cancel();
  }

  /** Returns the member's revision, once it has seen all earlier requests. Creates no watch. */
  async #roundTrip(): Promise<number> {
    return revisionOf(await this.create({ start_revision: "-1" }));
  }

  #send(request: Message): void {
    if (this.#end === undefined) this.#stream.write(request);
  }

  #receive(answer: Message): void {
    const id = textOf(answer["watch_id"]) || "0";
    const watch = this.#watches.get(id);
    if (answer["created"] === true && this.#creating !== undefined) {
      const { request, resolve } = this.#creating;
      this.#creating = undefined;
      if (id !== noWatch) this.#watches.set(id, watchFor(request));
      resolve(answer);
    } else if (id === noWatch && answer["canceled"] !== true) {
      this.#progress = answer;
    } else if (watch !== undefined && "events" in answer) {
      this.#receiveEvents(id, watch, answer);
    } else {
      if (watch !== undefined && answer["canceled"] === true) watch.isEnded = true;
      this.#note(id, answer);
    }
  }

  #receiveEvents(id: string, watch: Watch, answer: Message): void {
    const { events, fragment, header: _header, watch_id: _id, ...rest } = answer;
    const revisions = listOf(events).map((event) =>
      Number(textOf(messageOf(messageOf(event)["kv"])["mod_revision"])),
    );
    const [first = 0, last = 0] = [revisions[0], revisions.at(-1)];
    if (first <= watch.completeRevision) this.#note(id, "a revision is spread over two answers");
    if (revisionOf(answer) < last) this.#note(id, "the header is older than an event");
    if (fragment === true && !watch.mayFragment) this.#note(id, "a fragment that was not allowed");
    if (Object.keys(rest).length > 0) this.#note(id, rest);
    if (fragment === true) this.fragmentCount++;
    else watch.completeRevision = last;
    for (const event of listOf(events)) this.#note(id, event);
  }

  #note(id: string, item: Json): void {
    (this.#heard[id] ??= []).push(item);
  }

  #finish(end: Message): void {
    this.#end ??= end;
    this.#creating?.resolve(this.#end);
    this.#creating = undefined;
  }
}

function watchFor(request: Message): Watch {
  return {
    startRevision: Number(textOf(request["start_revision"])),
    mayFragment: request["fragment"] === true,
    isEnded: false,
    completeRevision: 0,
  };
}
