import type { RaftError } from "@quorate/core";
import type { Clock, Random, Replica } from "@quorate/runtime";
import type { KvAnswer, KvQuery } from "@quorate/store";
import {
  runMember,
  type RunningMember,
  type StorePorts,
  type StoreProgram,
  storeOverMember,
} from "../src/assembly/store.ts";
import type { Store } from "../src/facade/store.ts";
import type { StorePlatform } from "../src/front/platform.ts";
import { MemberConnection } from "../src/remote/connection.ts";
import { MemberServer, type MemberStart } from "../src/remote/server.ts";
import { LinkPair } from "./link-pair.ts";

/** A store whose member is behind a link. `far` is that member as its own thread sees it. */
export interface LinkedStore extends RunningMember {
  readonly store: Store;
  readonly far: RunningMember;
  readonly pair: LinkPair;
  readonly connection: MemberConnection<undefined>;
  /** The warnings, and "released" once the application's side has released the member. */
  readonly log: string[];
}

/** Returns the ports of a process in memory. A job's expression is its period in milliseconds. */
export function platformOf(
  clock: Clock,
  random: Random,
  warn: (error: unknown) => void = () => {},
): StorePlatform {
  return {
    warn,
    clock,
    random,
    encodeText: String,
    decodeText: String,
    newAbortController: () => new AbortController(),
    jobs: {
      process: "test",
      slotsOf: (period) => (time) => time - (time % Number(period)) + Number(period),
      print: warn,
    },
  };
}

/** Opens a store as `openStore` does with a thread, but with both sides on this one. */
export async function openLinked(
  platform: StorePlatform,
  start: (program: StoreProgram, offered: MemberStart) => Promise<Replica<KvQuery, KvAnswer>>,
  options: Pick<StorePorts, "tuning" | "history"> = {},
): Promise<LinkedStore> {
  const { clock } = platform;
  const pair = new LinkPair(clock);
  const log: string[] = [];
  let running: Promise<RunningMember> | undefined;
  void new MemberServer(pair.member, clock, (_, offered) => {
    const warn = (warning: RaftError): void => offered.warn(warning);
    const ports = { platform: { ...platform, warn }, applicationId: 1, ...options };
    return (running = runMember(ports, async (program) => ({
      replica: await start(
        { ...program, companion: { ...program.companion, afterProposers: offered.afterProposers } },
        offered,
      ),
    })));
  });
  const connection = new MemberConnection<undefined>(pair.application, {
    ...platform,
    warn: (warning) => log.push(String(warning)),
    mayEnd: true,
    release: async () => void log.push("released"),
  });
  const near = await connection.open(undefined);
  const store = await storeOverMember({ platform }, near);
  return { ...near, store, far: (await running) ?? near, pair, connection, log };
}
