import type { MessageInitShape } from "@bufbuild/protobuf";
import { onTestFinished } from "vitest";
import {
  Watch,
  type WatchCreateRequestSchema,
  type WatchRequestSchema,
  type WatchResponse,
} from "../src/proto/rpc_pb.ts";
import { type Metadata, type Stream, text } from "./client.ts";
import type { Member } from "./group.ts";

type Create = MessageInitShape<typeof WatchCreateRequestSchema>;

/** A stream of watches, which ends with the test. */
export class Watching {
  readonly call: Stream<MessageInitShape<typeof WatchRequestSchema>, WatchResponse>;

  constructor(member: Pick<Member, "client">, metadata?: Metadata) {
    this.call = member.client(Watch, metadata).watch();
    onTestFinished(() => this.call.cancel());
  }

  next(): Promise<WatchResponse> {
    return this.call.next();
  }

  /** Asks for a watch. */
  ask(value: Create): void {
    this.call.send({ requestUnion: { case: "createRequest", value } });
  }

  /** The same, and returns the next response. */
  create(value: Create): Promise<WatchResponse> {
    this.ask(value);
    return this.next();
  }

  cancel(watchId: bigint): void {
    this.call.send({ requestUnion: { case: "cancelRequest", value: { watchId } } });
  }

  askProgress(): void {
    this.call.send({ requestUnion: { case: "progressRequest", value: {} } });
  }

  /** Asks for progress, and returns all responses before the answer. */
  async untilProgress(): Promise<WatchResponse[]> {
    this.askProgress();
    const responses: WatchResponse[] = [];
    for (let next = await this.next(); next.watchId !== -1n; next = await this.next()) {
      responses.push(next);
    }
    return responses;
  }
}

/** `key=value` for a put, and `-key` for a delete. */
export function eventsOf({ events }: WatchResponse): string[] {
  return events.map(({ type, kv }) =>
    type === 0 ? `${text(kv?.key)}=${text(kv?.value)}` : `-${text(kv?.key)}`,
  );
}
