import { type Mirror, type Store, storeOn } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { RawStore, Revision } from "@quorate/store";
import { usPerMs } from "../../ports/timeline.ts";
import { MirrorChecker } from "../checkers/mirrors.ts";
import { type Client, outcomeOf } from "./client.ts";
import { platformOf } from "./platform.ts";

/** How old the writes may be that a current mirror lacks, in times of an election. */
const lagMax = 10;

/**
 * Keeps a mirror while it moves from node to node, and writes to its keys now and then. It ends only when the
 * faults have, and the mirror has everything up to then.
 */
export async function keepMirror(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const { reference, world } = context;
  const prefix = draw.pick(["", "", "a"]);
  const store = storeOf(client);
  const mirror = await open(client, store, prefix);
  if (mirror === undefined) return;
  const checker = new MirrorChecker(reference, prefix, mirror);
  mirror.onChange((keys) => {
    client.count("mirror-changed");
    try {
      checker.look(keys);
    } catch (error) {
      world.broken(error);
    }
  });
  for (let last = Infinity; mirror.revision < last || !mirror.isCurrent;) {
    if (client.isLate) last = Math.min(last, reference.state.revision);
    else if (draw.chance(300)) checker.demand(await write(client, store));
    await client.rest(electionMs);
    if (draw.chance(300)) client.move();
    checker.look();
    const dueMs = reference.now().worldMs - lagMax * electionMs;
    const due = reference.steps.findLast(({ time }) => time.worldMs < dueMs);
    checker.demand(due?.state.revision ?? 0);
  }
  await store.close();
}

/** Undefined if the faults end first. */
async function open(
  client: Client,
  store: Store<Uint8Array>,
  prefix: string,
): Promise<Mirror<Uint8Array> | undefined> {
  while (!client.isLate) {
    const mirror = await outcomeOf(store.mirror(prefix));
    if (!(mirror instanceof RaftError)) return mirror;
    await client.rest(client.electionMs);
    client.move();
  }
  return undefined;
}

/** Returns the revision of the write, or 0 if it fails. */
async function write({ draw }: Client, store: Store<Uint8Array>): Promise<Revision> {
  const [key, other] = [draw.pick(["a", "a/1"]), draw.pick(["a/2", "a/3"])];
  const value = Uint8Array.of(draw.below(256));
  const steps = draw.chance(500)
    ? [{ delete: key }]
    : [
        { put: key, value },
        { put: other, value },
      ];
  // oxlint-disable-next-line unicorn/no-thenable -- the steps of a transaction
  const written = await outcomeOf(store.transaction({ then: steps }));
  return written instanceof RaftError ? 0 : written.revision;
}

/** A store outside of the nodes, whose calls go wherever the client is, with the usual timeout. */
function storeOf(client: Client): Store<Uint8Array> {
  let watchCount = 0;
  const calls: Pick<RawStore, "range" | "scan" | "write" | "watch" | "close"> = {
    range: (request) => client.store.range(request),
    scan: (request) => client.store.scan(request),
    write: (operation) => client.store.write(operation),
    watch(request) {
      if (++watchCount > 1) client.count("mirror-loaded-again");
      return client.store.watch(request);
    },
    async close() {},
  };
  const warn = (error: RaftError): void => {
    if (error.code === "unavailable") client.count("mirror-out-of-touch");
    else client.context.world.broken(error);
  };
  const platform = { ...platformOf(clockOf(client), client.draw), warn };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a mirror makes no other calls
  return storeOn(platform, calls as RawStore).as("bytes");
}

/** A clock on which the time of an election is a second. */
function clockOf({ context, electionMs }: Client): Clock {
  const { timeline } = context.world;
  const usPerOwnMs = (electionMs * usPerMs) / 1000;
  const now = (): number => timeline.now / usPerOwnMs;
  const setTimer: Clock["setTimer"] = (delayMs, callback) => {
    let isSet = true;
    timeline.add(Math.ceil(delayMs * usPerOwnMs), "call", () => (isSet ? callback() : undefined));
    return { cancel: () => void (isSet = false) };
  };
  return { now, wall: now, setTimer, defer: (callback) => void setTimer(0, callback) };
}
