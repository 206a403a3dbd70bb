import { GuestClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { Client } from "../calls/calls.ts";
import type { Headers } from "../calls/metadata.ts";
import type { Channel } from "../http2/channel.ts";

/** A request that is not one of gRPC. */
export interface GatewayRequest {
  readonly method: string;
  /** The path, with the query. */
  readonly target: string;
  /** As the client has named the server. */
  readonly host: string;
  readonly headers: Headers;
  readonly channel: Channel;
  readonly client: Client;
}

/** A whole answer. */
export interface Page {
  readonly status: number;
  /** @default plain text */
  readonly type?: string;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Drops the body of a request, which may yet turn out to be malformed. Resolves with true at its end or after
 * `timeoutMs`, and with false if the client is gone before.
 */
export async function arrival(channel: Channel, timeoutMs: number): Promise<boolean> {
  const ended = new Promise<boolean>((resolve) => {
    channel.listener = {
      onData() {},
      onDrain() {},
      onEnd: () => resolve(true),
      onClose: () => resolve(false),
    };
  });
  return (await new Scope(new GuestClock()).within(timeoutMs, ended, { keepAlive: false })) ?? true;
}

/** Answers with `page`, or with `body` in place of its text. */
export function show(
  { channel, method }: GatewayRequest,
  page: Page,
  body: readonly Buffer[] = [Buffer.from(page.text)],
): void {
  channel.respond(page.status, {
    "content-type": page.type ?? "text/plain; charset=utf-8",
    "content-length": String(body.reduce((sum, { length }) => sum + length, 0)),
    "x-content-type-options": "nosniff",
    ...page.headers,
  });
  if (method !== "HEAD") for (const part of body) channel.write(part);
  channel.end();
}
