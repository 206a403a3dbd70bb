// The kinds of stores that must be observed alike.
import { connectStore } from "@quorate/client";
import type { Store } from "@quorate/coordinate";
import { createHttpServer } from "@quorate/server";
import { onTestFinished } from "vitest";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { until } from "../../../node/test/until.ts";
import { type MemberStore, openStore, type OpenStoreOptions } from "../../src/open-store.ts";

type Options = Pick<OpenStoreOptions, "tracer" | "onError">;

/** A month that no test reaches, so that a job runs only on request. */
export const never: string = `0 0 1 ${((new Date().getMonth() + 6) % 12) + 1} *`;

/** Opens a store of one member, which is closed at the end of the test. */
export async function member(options: Options & { thread?: boolean } = {}): Promise<MemberStore> {
  const store = await openStore({ inMemory: true, ...smallBuffers, ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Resolves with the URL of a member that serves HTTP until the end of the test. */
export async function served(): Promise<string> {
  const { replica, raw } = await member();
  const http = createHttpServer(replica, { store: raw });
  onTestFinished(() => http.close());
  return `http://127.0.0.1:${await http.listen("127.0.0.1", 0)}`;
}

/** Connects to a member of its own, until the end of the test. */
export async function client(options: Options = {}): Promise<Store> {
  const store = await connectStore({ endpoints: [await served()], ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Each kind's name, and a function that opens such a store. */
export const kinds: readonly [string, (options?: Options) => Promise<Store>][] = [
  ["a member", member],
  ["a member on a thread", (options) => member({ ...options, thread: true })],
  ["a client", client],
];

/** Asks for a run of the job `name`, as soon as the group knows it. */
export async function runJob(store: Store, name: string): Promise<void> {
  await until("the job is known", async () => (await store.job(name)) !== undefined);
  await store.runJob(name);
}
