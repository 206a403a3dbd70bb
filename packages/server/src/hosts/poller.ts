import { networkScope } from "@quorate/client/internal";
import { type NodeId, none, RaftError } from "@quorate/core";
import type { CopyReport, GroupSummary, Host, HostReport, HostsUpdate } from "@quorate/host";
import { allEnded, type Finding, findingKey, ranked } from "@quorate/runtime";
import { decodeHostReport } from "./report.ts";

/** The time between two polls, and how long one waits for answers, in milliseconds. */
export const times = { pollMs: 1000, graceMs: 500 } as const;
/** How long a question stays open, and for how long its answer is of the present, in milliseconds. */
const presentMs = 4000;

/** The latest answer of a host. */
interface Heard {
  readonly heardMs: number;
  readonly report: HostReport;
  /** By their groups, each with the entries that it applied in a second since the answer before. */
  readonly copies: ReadonlyMap<string, CopyReport & { readonly rate: number }>;
}

/**
 * Gathers the reports of all hosts whenever somebody asks, but at most once in `pollMs`.
 *
 * Each host then inspects all its copies, which does not wake idle groups. The charts of a group begin
 * only when a viewer opens that group.
 */
export class HostPoller {
  readonly #host: Pick<Host, "id" | "status" | "inspector">;
  readonly #graceMs: number;
  readonly #heard = new Map<NodeId, Heard>();
  readonly #asked = new Set<NodeId>();
  #poll: { readonly beganMs: number; readonly update: Promise<HostsUpdate> } | undefined;

  /** A poll waits `graceMs` milliseconds for answers. */
  constructor(host: Pick<Host, "id" | "status" | "inspector">, graceMs: number = times.graceMs) {
    this.#graceMs = graceMs;
    this.#host = host;
  }

  update(): Promise<HostsUpdate> {
    const now = performance.now();
    if (this.#poll === undefined || now - this.#poll.beganMs >= times.pollMs) {
      this.#poll = { beganMs: now, update: this.#gather() };
    }
    return this.#poll.update;
  }

  async #gather(): Promise<HostsUpdate> {
    const { id: reporter, hosts, groups } = this.#host.status();
    const alive = hosts.filter(({ isAlive }) => isAlive).map(({ id }) => id);
    for (const [id, { heardMs }] of this.#heard) {
      if (!alive.includes(id) || performance.now() - heardMs > presentMs) this.#heard.delete(id);
    }
    await networkScope().within(this.#graceMs, allEnded(alive.map((id) => this.#ask(id))));
    const summaries = groups.map((group) => this.#summaryOf(group, alive));
    return {
      clusterId: this.#host.inspector.catalog.status().clusterId,
      reporter,
      atMs: Date.now(),
      hosts: hosts.map((host) => {
        const leaders = summaries.filter(({ leader }) => leader === host.id).length;
        const heard = this.#heard.get(host.id);
        if (heard === undefined) return { ...host, leaders };
        const { memoryBytes, logBytes } = heard.report;
        const rate = [...heard.copies.values()].reduce((sum, copy) => sum + copy.rate, 0);
        return { ...host, leaders, figures: { memoryBytes, logBytes, rate } };
      }),
      groups: summaries,
      findings: this.#findings(),
    };
  }

  /** A host that does not answer, or not with a report, is shown without figures. */
  async #ask(id: NodeId): Promise<void> {
    if (this.#asked.has(id)) return;
    this.#asked.add(id);
    try {
      const report = decodeHostReport(await this.#host.inspector.ask(id, undefined, presentMs));
      const before = this.#heard.get(id);
      const seconds = (report.atMs - (before?.report.atMs ?? Infinity)) / 1000;
      const copies = report.copies.map((copy) => {
        const count = copy.appliedIndex - (before?.copies.get(copy.name)?.appliedIndex ?? Infinity);
        const rate = count > 0 && seconds > 0 ? Math.ceil(count / seconds) : 0;
        return [copy.name, { ...copy, rate }] as const;
      });
      this.#heard.set(id, { heardMs: performance.now(), report, copies: new Map(copies) });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    } finally {
      this.#asked.delete(id);
    }
  }

  #summaryOf(
    { name, hosts, isMoving }: Pick<GroupSummary, "name" | "hosts" | "isMoving">,
    alive: readonly NodeId[],
  ): GroupSummary {
    const copyOn = (id: NodeId) => this.#heard.get(id)?.copies.get(name);
    const copies = hosts.flatMap((id) => copyOn(id) ?? []);
    const led = copies
      .filter((copy) => alive.includes(copy.leader))
      .sort((a, b) => b.term - a.term);
    const leader = led[0]?.leader ?? none;
    const isUneasy =
      hosts.some((id) => !alive.includes(id)) ||
      copies.some(({ severity = "info" }) => severity !== "info");
    const isStopped = leader === none || copyOn(leader)?.severity === "error";
    const tone = isStopped ? "error" : isUneasy ? "warning" : "good";
    return { name, hosts, isMoving, leader, tone, rate: copyOn(leader)?.rate ?? 0 };
  }

  /**
   * Returns the findings of all hosts. What several of them say about the same hosts is listed
   * once, if possible in the words of this host.
   */
  #findings(): Finding[] {
    const own = this.#host.id;
    const heard = [...this.#heard].sort(
      ([a], [b]) => Number(b === own) - Number(a === own) || a - b,
    );
    const knowsWhy = (id: NodeId): boolean =>
      this.#heard.get(id)?.report.findings.some(({ code }) => absenceCodes.has(code)) === true;
    const byKey = new Map<string, Finding>();
    for (const [id, { report }] of heard) {
      for (const finding of report.findings) {
        if (finding.code === "peer_unreachable" && finding.peers?.every(knowsWhy)) continue;
        const key = `${finding.peers === undefined ? id : none} ${findingKey(finding)}`;
        if (!byKey.has(key)) byKey.set(key, finding);
      }
    }
    return ranked([...byKey.values()]);
  }
}

/** What a host says about its copies that the others miss. */
const absenceCodes: ReadonlySet<Finding["code"]> = new Set([
  "copy_unclaimed",
  "replica_failed",
  "state_diverged",
]);
