import { assert, type NodeId, RaftError } from "@quorate/core";
import { openReplica, type Replica, type StateMachine } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { decodeData, encodeData } from "@quorate/typed";
import {
  foundingOrJoining,
  MemoryGroup,
  replicaOptionsOf,
} from "../../runtime/test/memory-group.ts";
import type { GroupPlace } from "../src/api/groups.ts";
import type { GroupLimits } from "../src/api/host.ts";
import { hostOf } from "../src/api/ids.ts";
import type { RequestHandler, Requests } from "../src/api/ports.ts";
import { Router } from "../src/routing/router.ts";

/** What happens to a request: it is answered, or its answer is lost, or it never comes. */
export type Fate = "answered" | "lost" | "late" | "silent";

/** One group on hosts 1 to 3, and the routers of hosts 1 to 5. A test moves the copies and the time. */
export class RoutedGroup<Query, Answer> extends MemoryGroup<Replica<Query, Answer>> {
  /** Who was asked, in order. */
  readonly asked: NodeId[] = [];
  readonly down: Set<NodeId> = new Set();
  fate: Fate = "answered";
  /** See `GroupPlace`. */
  isProvisional = false;
  /** Begins when a host has answered, before the caller knows. */
  onAnswered: (() => Promise<void>) | undefined;
  readonly #copies = new Map<NodeId, Replica<Query, Answer>>();
  readonly #routers = new Map<NodeId, { router: Router; place: GroupPlace }>();
  readonly #handlers = new Map<NodeId, RequestHandler>();
  readonly #listeners = new Set<() => void>();

  constructor(newMachine: (host: NodeId) => StateMachine<Query, Answer>) {
    super(
      (process) =>
        openReplica({
          ...replicaOptionsOf(process),
          ...foundingOrJoining(process.id, [1, 2, 3]),
          stateMachine: newMachine(hostOf(process.id)),
          tickMs: 50,
          segmentBytes: 16 * 1024,
          reserveBytes: 0,
        }),
      { close: (copy) => copy.close(), stepMs: 25, waitMsMax: 120_000 },
    );
    for (const host of [1, 2, 3, 4, 5]) this.#addRouter(host);
  }

  /** Opens the first copies, and lets host 1 lead. */
  async begin(): Promise<this> {
    for (const id of [1, 2, 3]) await this.open(id);
    await this.done(this.copy(1).transferLeadership(1));
    await this.run(100);
    return this;
  }

  /** Opens the copy `id`, which joins unless it is one of the first. */
  async open(id: NodeId): Promise<void> {
    this.#copies.set(hostOf(id), await this.start(id));
    this.#tell();
  }

  /** Replaces the copy on the host `from` with the new copy `id`. */
  async move(from: NodeId, id: NodeId): Promise<void> {
    await this.open(id);
    const other = [...this.#copies.keys()].find((host) => host !== from) ?? from;
    await this.done(this.copy(other).members.replace(this.copy(from).id, { id, address: `${id}` }));
    await this.run(200);
    await this.drop(from);
  }

  /** Closes copies, and forgets them. Without any, the group is removed. */
  async drop(...hosts: readonly NodeId[]): Promise<void> {
    const copies = hosts.map((host) => this.copy(host));
    for (const host of hosts) this.#copies.delete(host);
    this.#tell();
    await this.stop(...copies.map(({ id }) => id));
  }

  /** Keeps the copy on `host` from its router until the returned function is called. */
  hide(host: NodeId): () => void {
    const copy = this.copy(host);
    this.#copies.delete(host);
    this.#tell();
    return () => {
      this.#copies.set(host, copy);
      this.#tell();
    };
  }

  copy(host: NodeId): Replica<Query, Answer> {
    const copy = this.#copies.get(host);
    assert(copy !== undefined, "the host has a copy");
    return copy;
  }

  handle(host: NodeId, limits: GroupLimits = {}): Replica<Query, Answer> {
    const found = this.#routers.get(host);
    assert(found !== undefined, "there is such a host");
    const handle: Replica<unknown, unknown> = found.router.newHandle(found.place, {
      ...limits,
      host,
    });
    return handle as Replica<Query, Answer>;
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }

  #addRouter(host: NodeId): void {
    const copies = this.#copies;
    const isProvisional = (): boolean => this.isProvisional;
    const place: GroupPlace = {
      id: 7,
      name: "carts/3",
      get hosts() {
        return [...copies.keys()];
      },
      get copy() {
        return copies.get(host);
      },
      get isProvisional() {
        return isProvisional();
      },
      onChange: (listener) => {
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
      },
    };
    const requests: Requests = {
      ask: (to, _kind, request, timeoutMs) => this.#ask(host, to, request, timeoutMs),
      serve: (_kind, handler) => void this.#handlers.set(host, handler),
      isAlive: (other) => !this.down.has(other),
    };
    const values = { encode: encodeData, decode: decodeData };
    const router = new Router(requests, {
      clock: this.clock,
      random: new SeededRandom(host),
      values,
    });
    router.serve((id) => (id === place.id ? place : undefined));
    this.#routers.set(host, { router, place });
  }

  async #ask(from: NodeId, to: NodeId, request: Uint8Array, ms: number): Promise<Uint8Array> {
    const [handler, fate] = [this.#handlers.get(to), this.fate];
    assert(handler !== undefined && !this.down.has(to), "only hosts that are alive are asked");
    this.asked.push(to);
    this.fate = "answered";
    const answer = await handler(from, request, ms);
    void this.onAnswered?.();
    if (fate === "lost") throw new RaftError("leadership_lost", "the link has ended");
    if (fate === "late") {
      await new Promise<void>((resolve) => this.clock.setTimer(ms, resolve));
      throw new RaftError("deadline_exceeded", `host ${to} did not answer in time`);
    }
    return fate === "silent" ? new Promise(() => {}) : answer;
  }
}
