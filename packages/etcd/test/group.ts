import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DescService } from "@bufbuild/protobuf";
import { freePorts } from "@quorate/node";
import { type MemberStore, openStore } from "../../app/src/open-store.ts";
import { elect, steady } from "../../node/test/elections.ts";
import type { EtcdServerOptions } from "../src/api/options.ts";
import { createEtcdServer, type EtcdServer } from "../src/server.ts";
import { type Client, Connection, type Metadata } from "./client.ts";

/** How a group differs from the usual one. */
export interface GroupOptions {
  readonly server?: Partial<EtcdServerOptions>;
}

/** A member in this process, with real files and sockets. */
export interface Member {
  readonly id: number;
  readonly store: MemberStore;
  readonly server: EtcdServer;
  /** Where it serves etcd's API. */
  readonly url: string;
  /** The methods of a service, over a connection that all clients of this member share. */
  client<Service extends DescService>(service: Service, metadata?: Metadata): Client<Service>;
  /** Closes its server and its store. Safe to call again. */
  stop(): Promise<void>;
}

/** Members that have a leader, which stays unless a test stops or moves it. */
export interface Group extends Pick<Member, "client" | "url" | "store"> {
  readonly members: readonly Member[];
  /** The member that leads; one is elected if none does. */
  leader(): Promise<Member>;
  /** Stops a member unless it is stopped, and starts it again on its data and its ports. */
  restart(id: number): Promise<Member>;
  /** Stops all members, and removes their data. */
  close(): Promise<void>;
}

/** Starts a group. Its own `client`, `url` and `store` are those of the first member. */
export async function startGroup(count = 1, options: GroupOptions = {}): Promise<Group> {
  const folder = await mkdtemp(join(tmpdir(), "quorate-etcd-"));
  const ports = await freePorts(2 * count);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const cluster = new Map(addresses.slice(count).map((address, at) => [at + 1, address]));
  const start = async (id: number): Promise<Member> => {
    const store = await openStore({
      id,
      cluster,
      dataDir: join(folder, String(id)),
      ...steady,
    });
    const limits = { callTimeoutMs: 30_000, ...options.server?.limits };
    const listen = addresses[id - 1];
    return memberOf(
      id,
      store,
      await createEtcdServer({ listen, ...options.server, store, limits }),
    );
  };
  const members = await Promise.all([...cluster.keys()].map(start));
  const first = (): Member => firstOf(members);
  const leader = async (): Promise<Member> => {
    const { id } = await elect(members.map(({ store }) => store.replica));
    return firstOf(members.filter((member) => member.id === id));
  };
  await leader();
  await Promise.all(members.map(({ store }) => store.raw.range({ key: "\0" })));
  return {
    members,
    get url() {
      return first().url;
    },
    get store() {
      return first().store;
    },
    client: (service, metadata) => first().client(service, metadata),
    leader,
    async restart(id) {
      await members[id - 1]?.stop();
      const member = await start(id);
      members[id - 1] = member;
      await leader();
      return member;
    },
    async close() {
      await Promise.all(members.map((member) => member.stop()));
      await rm(folder, { recursive: true, force: true });
    },
  };
}

function firstOf([first]: readonly Member[]): Member {
  if (first === undefined) throw new Error("no member runs");
  return first;
}

function memberOf(id: number, store: MemberStore, server: EtcdServer): Member {
  const [url = ""] = server.urls;
  let connection: Connection | undefined;
  return {
    id,
    store,
    server,
    url,
    client: (service, metadata) => (connection ??= new Connection(url)).client(service, metadata),
    async stop() {
      await server.close();
      connection?.close();
      await store.close();
    },
  };
}
