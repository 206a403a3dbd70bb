import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { HostStatus } from "quorate";
import { expect, test } from "vitest";
import {
  type HostProcess,
  startHostProcess,
  WriteOutcomes,
} from "../../../node/test/host-process.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../instances.ts";
import { earlierPrograms } from "../releases.ts";
import { prepareRollBack } from "../roll-back.ts";
import { unpack } from "../upgrading-group.ts";

const ids = [1, 2, 3, 4];

test.for(earlierPrograms("startHost"))(
  "hosts of %s are upgraded one by one under load, while groups are created, moved and removed",
  async ([, packed]) => {
    const [earlier, present] = [pathToFileURL(await unpack(packed)).href, "quorate"];
    const hosts = new Hosts(await temporaryDirectory(), await freeAddresses(ids.length));
    await Promise.all(ids.map((id) => hosts.start(id, earlier)));
    await hosts.useRoom(ids);

    // Host 1 has just started, so the earlier version leads the catalog.
    await hosts.restart(1, present, "close");
    await hosts.replaceRoom(1, 2);
    await hosts.replaceRoom(2, 1);
    await hosts.drainAndReturn(1);

    // These are down while a group is removed, and return with its copy and with another version.
    await hosts.restart(2, present, "kill", () => hosts.replaceRoom(3, 1));
    await hosts.restart(1, earlier, "close", () => hosts.replaceRoom(2, 4));
    await hosts.restart(1, present, "close");
    await hosts.restart(4, present, "close");

    // The last host of the earlier version has just started, so the present one leads the catalog.
    await hosts.restart(3, earlier, "kill", () => hosts.replaceRoom(1, 2));
    await hosts.replaceRoom(3, 1);
    await hosts.replaceRoom(4, 3);
    await hosts.drainAndReturn(3);

    await hosts.restart(3, present, "close");
    await hosts.replaceRoom(3, 2);
    await hosts.stopAndCheck();
  },
);

/** Four hosts that write to shards all the time, and the group `room`, whose copies are on hosts 1 to 3. */
class Hosts {
  readonly #directory: string;
  readonly #cluster: Readonly<Record<number, string | undefined>>;
  readonly #running = new Map<number, HostProcess>();
  readonly #writes = new WriteOutcomes();
  #runCount = 0;
  /** The id of the present room, and the keys that were added to it. */
  #room = { id: 0, keys: [] as string[] };
  #keyCount = 0;

  constructor(directory: string, addresses: readonly string[]) {
    this.#directory = directory;
    this.#cluster = Object.fromEntries(ids.map((id) => [id, addresses[id - 1]]));
  }

  /** Starts a host that imports `library`, and waits until its clients have written. */
  async start(id: number, library: string): Promise<void> {
    const run = `run ${++this.#runCount}:`;
    const place = { id, cluster: this.#cluster, dataDir: join(this.#directory, String(id)) };
    if (library !== "quorate") prepareRollBack(place.dataDir);
    const settings = { ...place, run, library, count: 4, steadyCount: 1, tickMs: 50 };
    this.#running.set(id, startHostProcess(settings, this.#writes));
    await this.#writes.by(this.#host(id));
  }

  /** Ends a host, does `meanwhile`, and starts it with `library`. It must then have the present room. */
  async restart(
    id: number,
    library: string,
    end: "close" | "kill",
    meanwhile?: () => Promise<void>,
  ): Promise<void> {
    const host = this.#host(id);
    await this.#writes.by(host);
    this.#running.delete(id);
    if (end === "kill") await host.kill();
    else await close(host);
    await meanwhile?.();
    await this.start(id, library);
    await this.#untilOnlyRoom(id, this.#room.id);
    await this.useRoom([id]);
    await this.#untilCopiesRun();
  }

  /** Each of `users` asks for the room, adds a key, and reads all that were added to this very room. */
  async useRoom(users: readonly number[]): Promise<void> {
    for (const id of users) {
      const key = `key ${++this.#keyCount}`;
      this.#room.id = Number(await this.#host(id).ask("openRoom", [1, 2, 3]));
      expect(await this.#host(id).ask("addToRoom", key)).toBe("acknowledged");
      this.#room.keys.push(key);
      expect(await this.#host(id).ask("readRoom")).toEqual(this.#room.keys);
    }
  }

  /** One host removes the room, all must notice, and another creates a new one under the same name. */
  async replaceRoom(remover: number, creator: number): Promise<void> {
    await this.#host(remover).ask("removeRoom");
    for (const [id, host] of this.#running) {
      if (id !== remover) await this.#untilOnlyRoom(id, undefined);
      expect(await host.ask("addToRoom", "too late")).toBe("removed");
    }
    this.#room = { id: 0, keys: [] };
    await this.useRoom([creator, ...[...this.#running.keys()].filter((id) => id !== creator)]);
  }

  /** Moves all copies off a host, and some back. Their snapshots travel between the versions. */
  async drainAndReturn(id: number): Promise<void> {
    await this.#host(id).ask("burst");
    await this.#host(4).ask("drain", id);
    await until(`host ${id} has only the catalog`, async () => (await this.#logs(id)).length === 1);
    await this.#host(4).ask("add", { id, address: this.#cluster[id] });
    await until(`host ${id} has copies again`, async () => (await this.#logs(id)).length > 1);
    await this.#untilCopiesRun();
    await this.useRoom(ids);
  }

  /** Every acknowledged write must have taken effect once, and no refused one at all. */
  async stopAndCheck(): Promise<void> {
    const all = [...this.#running.values()];
    await Promise.all(all.map((host) => host.ask("stop")));
    for (const host of all) this.#writes.expectIn(await host.ask("read"));
    const misread = /diverged|states_differ|unsupported_version|malformed|corrupt|wrong_identity/;
    expect(this.#writes.errors.filter((error) => misread.test(error))).toEqual([]);
    await Promise.all(all.map(close));
  }

  #host(id: number): HostProcess {
    const host = this.#running.get(id);
    if (host === undefined) throw new Error(`host ${id} is down`);
    return host;
  }

  #logs(id: number): Promise<string[]> {
    return readdir(join(this.#directory, String(id), "host-logs"));
  }

  async #groups(id: number): Promise<HostStatus["groups"]> {
    return ((await this.#host(id).ask("status")) as HostStatus).groups;
  }

  /** Waits until a host knows of no other room than `room`, and has no directory of a removed group. */
  #untilOnlyRoom(id: number, room: number | undefined): Promise<void> {
    return until(`host ${id} knows that the room is ${room}`, async () => {
      const groups = await this.#groups(id);
      const isKnown = (log: string): boolean =>
        log === "catalog" || groups.some((group) => log.startsWith(`group-${group.id}-`));
      const isCurrent = groups.find(({ name }) => name === "room")?.id === room;
      return isCurrent && (await this.#logs(id)).every(isKnown);
    });
  }

  #untilCopiesRun(): Promise<void> {
    return until("every group has three copies that run", async () => {
      const groups = (await Promise.all(ids.map((id) => this.#groups(id)))).flat();
      return groups.every(({ hosts, isMoving, state }) => {
        return hosts.length === 3 && !isMoving && (state === "running" || state === "elsewhere");
      });
    });
  }
}

async function close(host: HostProcess): Promise<void> {
  await host.ask("stop");
  await host.ask("close");
  expect(await host.exit).toBe(0);
}
