import { asError, ignoreError, type NodeId, RaftError } from "@quorate/core";
import { type Host, partsOf } from "@quorate/host";
import type { CallOptions } from "@quorate/runtime";
import { Violation } from "../../../src/checking/checker.ts";
import { Draw } from "../../../src/engine/draw.ts";
import { refusalDefect } from "../../../src/whole/checkers/settlement.ts";
import { addressOf } from "../../../src/whole/plan/wish-text.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Cluster } from "./cluster.ts";
import type { BackupOperationName, HostOperationName, OverlapName } from "./plan.ts";

type OperationName = HostOperationName | OverlapName | BackupOperationName;

/** How many hosts the operator leaves to take copies, at least. */
const hostCountMin = 3;

/**
 * Creates and removes groups, and adds, drains and removes hosts. It makes each call at any host, and again
 * until it succeeds. Work on names and work on hosts go on at the same time, each one step after the other.
 */
export class HostOperator {
  /** What it is doing, for people. */
  readonly pending: Set<string> = new Set();
  /** The names that it has ever begun to remove. */
  readonly removedNames: Set<string> = new Set();
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  /** The hosts that will take copies, once all that was begun is done. */
  readonly #takers: Set<NodeId>;
  readonly #drained = new Set<NodeId>();
  /** The names whose removal by `removeUnwanted` is queued or under way. */
  readonly #unwantedNames = new Set<string>();
  readonly #last = { names: Promise.resolve(), hosts: Promise.resolve() };
  #begunCount = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = new Draw(cluster.plan.seed, 62);
    this.#takers = new Set(cluster.founders);
  }

  /** Begins something of this kind, if that is possible. */
  begin(kind: Exclude<HostOperationName, "leadership-transferred">): void {
    const cluster = this.#cluster;
    const draw = this.#draw;
    if (kind === "group-created") {
      const name = `new-${this.#begunCount}`;
      const spec = { name, count: draw.pick([0, 0, 2]), copies: 3 };
      this.queue("names", kind, async () => cluster.want(spec));
    } else if (kind === "group-removed" || kind === "group-created-again") {
      this.queue("names", kind, async () => {
        if (cluster.specs.size < 2) return;
        const { name, count, copies } = draw.pick([...cluster.specs.values()]);
        await this.removeName(name);
        if (kind === "group-created-again") cluster.want({ name, count, copies });
      });
    } else if (kind === "host-added") this.queue("hosts", kind, () => this.#addHost());
    else this.queue("hosts", kind, () => this.#emptyHost(kind));
  }

  /** Removes `name` through a host that is not among `avoided`, and creates it again at once. */
  replace(kind: OverlapName, name: string, avoided: readonly NodeId[] = []): void {
    this.queue("names", kind, async () => {
      const spec = this.#cluster.specs.get(name);
      if (spec === undefined) return;
      await this.removeName(name, avoided);
      this.#cluster.want({ name, count: spec.count, copies: spec.copies });
    });
  }

  /** Drains the host `id` and adds it again at once, so that copies leave it and return. */
  refill(kind: OverlapName, id: NodeId): void {
    this.queue("hosts", kind, async () => {
      await this.#emptyHost("host-drained", id);
      if (this.#drained.has(id)) await this.#addHost(id);
    });
  }

  /** Whether all groups can do without `host`, from now on. If so, it takes no more copies. */
  mayLose(host: NodeId): boolean {
    const hasFew = this.#cluster.clusterPlan.wishes.some(({ copies }) => copies < hostCountMin);
    return !hasFew && this.#takers.size > hostCountMin && this.#takers.delete(host);
  }

  /** Removes a host that is lost. */
  removeLost(host: NodeId): void {
    this.#track("host-removed", this.#removeHost(host));
  }

  /** Removes a name that is not wanted: a program that was still asking for it has created it again. */
  removeUnwanted(name: string): void {
    if (this.#unwantedNames.has(name)) return;
    this.#unwantedNames.add(name);
    this.queue("names", "group-removed", async () => {
      // An operation that was queued earlier may have asked for the name again.
      if (!this.#cluster.specs.has(name)) await this.removeName(name);
      this.#unwantedNames.delete(name);
    });
  }

  /** Stops the programs from asking for `name`, and removes it through a host that is not among `avoided`. */
  async removeName(name: string, avoided: readonly NodeId[] = []): Promise<void> {
    this.#cluster.specs.delete(name);
    this.removedNames.add(name);
    const remove = async (host: Host, options: CallOptions): Promise<void> => {
      const groups = [...this.#cluster.groups.values()].filter((group) => group.name === name);
      const { names } = partsOf(host).catalog.state;
      const before = names.get(name)?.first;
      await host.remove(name, options);
      for (const group of groups) group.removed();
      if (before === undefined || partsOf(host).catalog.state.names.get(name)?.first !== before) {
        return;
      }
      throw new Violation("contract", `the group ${name} is removed, and still there`);
    };
    await this.#persist(`remove ${name}`, remove, avoided);
  }

  async #addHost(wanted?: NodeId): Promise<void> {
    const spare = this.#cluster.computers.find(({ hasRun }) => !hasRun)?.id;
    const [drained] = this.#drained;
    const id = wanted ?? drained ?? spare;
    if (id === undefined) return;
    this.#drained.delete(id);
    this.#cluster.host(id).start();
    const joiner = { id, address: addressOf(id) };
    await this.#persist(`add host ${id}`, (host, options) => host.members.add(joiner, options));
    this.#takers.add(id);
  }

  async #emptyHost(kind: "host-drained" | "host-removed", wanted?: NodeId): Promise<void> {
    const copyCounts = this.#cluster.clusterPlan.wishes.map(({ copies }) => copies);
    const neededCount = Math.max(hostCountMin, ...(kind === "host-drained" ? copyCounts : []));
    if (this.#takers.size <= hostCountMin) await this.#addHost();
    if (this.#takers.size <= neededCount) return;
    const id = wanted ?? this.#draw.pick([...this.#takers]);
    if (!this.#takers.delete(id)) return;
    if (kind === "host-removed") {
      await this.#removeHost(id);
      return;
    }
    await this.#persist(`drain host ${id}`, (host, options) => host.members.drain(id, options));
    this.#drained.add(id);
  }

  /** Whoever is told that a host is removed may switch it off. */
  async #removeHost(id: NodeId): Promise<void> {
    this.#cluster.givenUp.add(id);
    await this.#persist(`remove host ${id}`, (host, options) => host.members.remove(id, options));
    const computer = this.#cluster.host(id);
    await this.sleep(this.#draw.pick([0, 2]) * this.#cluster.electionMs);
    computer.isGone = true;
    computer.crash("power", 0);
  }

  /** Begins `work` once the earlier work on `subject` is done. */
  queue(subject: "names" | "hosts", kind: OperationName, work: () => Promise<void>): void {
    const done = this.#last[subject].then(work);
    this.#last[subject] = done.catch(ignoreError);
    this.#track(kind, done);
  }

  #track(kind: OperationName, done: Promise<void>): void {
    const name = `${kind} (${++this.#begunCount})`;
    this.pending.add(name);
    done.then(
      () => {
        this.pending.delete(name);
        this.#cluster.count(kind);
      },
      (error: unknown) => this.#cluster.broken(error),
    );
  }

  async #persist(
    what: string,
    call: (host: Host, options: CallOptions) => Promise<void>,
    avoided: readonly NodeId[] = [],
  ): Promise<void> {
    const timeoutMs = 10 * this.#cluster.electionMs;
    for (;;) {
      const end = await this.attempt(what, timeoutMs, (host) => call(host, { timeoutMs }), avoided);
      if (end === "done") return;
      const defect = end instanceof RaftError ? refusalDefect("change", end) : end;
      if (defect !== undefined) throw defect;
    }
  }

  /**
   * Makes `call` at any host, where it must end within `timeoutMs`. Resolves with its error, after a pause, or
   * with undefined if the process has ended first.
   */
  async attempt(
    what: string,
    timeoutMs: number,
    call: (host: Host) => Promise<void>,
    avoided: readonly NodeId[] = [],
  ): Promise<"done" | Error | undefined> {
    const cluster = this.#cluster;
    const takers = (): Host[] => cluster.running.filter(({ id }) => this.#takers.has(id));
    while (takers().length === 0) await this.sleep(cluster.plan.tickMs);
    const preferred = takers().filter(({ id }) => !avoided.includes(id));
    const host = this.#draw.pick(preferred.length > 0 ? preferred : takers());
    const computer = cluster.host(host.id);
    const { life } = computer;
    const attempt: { end?: "done" | Error } = {};
    cluster.tell(() => `operator at host ${host.id}: ${what}`);
    computer
      .timed(timeoutMs, () => call(host))
      .then(
        () => (attempt.end = "done"),
        (error: unknown) => (attempt.end = asError(error)),
      );
    while (attempt.end === undefined && life?.isAlive === true) {
      await this.sleep(cluster.plan.tickMs);
    }
    const { end } = attempt;
    cluster.tell(() => `operator: ${what}: ${String(end ?? "no answer")}`);
    if (end !== "done") await this.sleep(cluster.plan.tickMs);
    return end;
  }

  /** Lets `ms` of the world's time pass. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) =>
      this.#cluster.timeline.add(Math.round(ms * usPerMs), "world", resolve),
    );
  }
}
