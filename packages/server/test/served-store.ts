import { join } from "node:path";
import { connectStore, type ConnectStoreOptions } from "@quorate/client";
import { assembleMember, type Store } from "@quorate/coordinate";
import { freePorts, startMember, storePlatform } from "@quorate/node";
import { storeFormat, type StoreMember } from "@quorate/store";
import { onTestFinished } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { elect, steady } from "../../node/test/elections.ts";
import { until } from "../../node/test/until.ts";
import type { KvReplica } from "../src/http/kv-calls.ts";
import type { HttpServerOptions } from "../src/http/options.ts";
import type { HttpServer } from "../src/http/base-server.ts";
import { createHttpServer } from "../src/http/server.ts";
import { GroupOverview } from "../src/overview/overview.ts";
import { plainRequest } from "./plain-request.ts";

/** A member of a group, in this process. */
export interface Member {
  readonly member: StoreMember;
  readonly replica: KvReplica;
}

/** An answer, with its body as JSON if it is that. */
export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
  readonly json: Record<string, unknown>;
}

/** A member with an HTTP interface. */
export interface Served extends Member {
  readonly server: HttpServer;
  readonly url: string;
  readonly port: number;
  /** `line` is a method and a target. */
  readonly ask: (line: string, body?: string, headers?: Record<string, string>) => Promise<Answer>;
}

/**
 * A group for the running test, with one member for each of `formats`, which is its newest. The first one
 * has `overview`.
 */
export async function group(
  formats: readonly number[] = [storeFormat],
  overview?: GroupOverview,
): Promise<[Member, ...Member[]]> {
  const directory = testProcesses().directory();
  const ports = await freePorts(formats.length);
  const cluster = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const members = formats.map(async (formatMax, at) => {
    const platform = storePlatform({ warn() {} });
    const { member, program } = assembleMember({ platform, formatMax });
    const { stateMachine, companion } = program;
    const place = { id: at + 1, cluster, dataDir: join(directory, String(at)) };
    const replica = await startMember({
      ...place,
      stateMachine,
      companion: at === 0 && overview !== undefined ? overview.companion(companion) : companion,
      ...steady,
      leadsAlone: true,
    });
    onTestFinished(() => member.close());
    return { member, replica };
  });
  const started = (await Promise.all(members)) as [Member, ...Member[]];
  await elect(started.map(({ replica }) => replica));
  // A plain put that came before the switch would begin the revisions at its index.
  const format = Math.min(...formats);
  await until("the format is switched", () =>
    started.every(({ member }) => member.machine.format === format),
  );
  return started;
}

/** A server for the running test; by default of a new group of one. A defect fails the test. */
export async function served(options: HttpServerOptions = {}, of?: Member): Promise<Served> {
  const { member, replica } = of ?? (await group())[0];
  const defects: Error[] = [];
  const server = createHttpServer(replica, {
    store: member,
    onDefect: (error) => defects.push(error),
    ...options,
  });
  const port = await server.listen("127.0.0.1", 0);
  onTestFinished(async () => {
    await server.close();
    if (defects[0] !== undefined) throw defects[0];
  });
  const url = `http://127.0.0.1:${port}`;
  const ask: Served["ask"] = async (line, body, more) => {
    const [method = "", target = ""] = line.split(" ");
    const length = body === undefined ? {} : { "content-length": Buffer.byteLength(body) };
    const sent = { "content-type": "application/json", ...length, ...more };
    const answer = await plainRequest(url + target, { method, headers: sent }, body);
    const [text, headers] = [answer.body.toString(), answer.headers as Answer["headers"]];
    const isJson = headers["content-type"] === "application/json" && text !== "";
    const json = (isJson ? JSON.parse(text) : {}) as Answer["json"];
    return { status: answer.status ?? 0, headers, text, json };
  };
  return { member, replica, server, url, port, ask };
}

/** A server that shows its group, which has one member for each of `formats`. */
export async function shown(
  options: HttpServerOptions = {},
  formats = [storeFormat],
): Promise<Served> {
  const overview = new GroupOverview();
  const [member] = await group(formats, overview);
  return served({ overview, ...options }, member);
}

/** A client for the running test. */
export async function connected(
  endpoints: readonly string[],
  options: Partial<ConnectStoreOptions> = {},
): Promise<Store> {
  const store = await connectStore({ endpoints, timeoutMs: 30_000, ...options });
  onTestFinished(() => store.close());
  return store;
}
