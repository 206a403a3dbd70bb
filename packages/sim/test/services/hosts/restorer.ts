import { type ErrorCode, hasCode, type NodeId, RaftError } from "@quorate/core";
import { type GroupId, type Host, hostOf, partsOf, type SavedState } from "@quorate/host";
import { Violation } from "../../../src/checking/checker.ts";
import { Draw } from "../../../src/engine/draw.ts";
import { commandOf } from "../../../src/whole/apps/kv-sessions.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { performFault } from "../../../src/whole/world/perform-fault.ts";
import { probeClient } from "../../../src/whole/world/probe-call.ts";
import { acknowledgedIndexOf, type Backup, checkBackup, readBackupFile } from "./backup.ts";
import type { Cluster } from "./cluster.ts";
import type { Group } from "./group.ts";
import type { RestoreCall } from "./name-checker.ts";
import type { HostOperator } from "./operator.ts";
import type { BackupOperationName, GroupSpec } from "./plan.ts";

/** How a save or a restore may fail under the faults of a cluster. */
const possibleCodes: readonly ErrorCode[] = [
  "unavailable",
  "deadline_exceeded",
  "leadership_lost",
  "aborted",
  "busy",
  "closed",
  "stopped",
  "removed",
  "disk_full",
  "storage_failed",
  "snapshot_failed",
  "state_machine_failed",
  "log_lost",
  "group_not_found",
  "group_exists",
];

/** When the first attempt of a restore is disturbed, and how. */
export interface Disturbance {
  /** After the name is taken, within the last state, once all copies run, or as soon as it is finished. */
  readonly step: (typeof disturbanceSteps)[number];
  readonly kind: (typeof kinds)[number];
  /** Whether it hits the restoring host, or else a founder. */
  readonly hitsRestorer: boolean;
}

/** The steps of a restore at which it may be disturbed. */
export const disturbanceSteps = ["begun", "sending", "opened", "finished"] as const;
const kinds = ["kill", "power", "close", "cut", "removal"] as const;

/** In election timeouts: how long an attempt may take, unless it is the first, which may have less time. */
const attemptTimeouts = 40;

/** The operator's work with backups. It saves groups, and restores them under their name or another. */
export class Restorer {
  readonly #cluster: Cluster;
  readonly #operator: HostOperator;
  readonly #draw: Draw;
  #nameCount = 0;

  constructor(cluster: Cluster, operator: HostOperator) {
    this.#cluster = cluster;
    this.#operator = operator;
    this.#draw = new Draw(cluster.plan.seed, 67);
  }

  /** Saves `name` once the earlier work on names is done, and then goes on as `kind` says. */
  begin(
    kind: Exclude<BackupOperationName, "groups-looked-up">,
    name: string,
    disturbance?: Disturbance,
  ): void {
    const cluster = this.#cluster;
    this.#operator.queue("names", kind, async () => {
      const spec = cluster.specs.get(name);
      if (spec === undefined) return;
      const backups: Backup[] = [];
      while (backups.length < Math.max(1, spec.count)) {
        backups.push(await this.#save(name, backups.length));
      }
      if (kind === "group-saved") return;
      // The group goes on meanwhile, so that the backup lacks some of its writes.
      await this.#operator.sleep(this.#draw.pick([0, 1]) * cluster.electionMs);
      const isSame = kind === "group-restored";
      if (isSame) await this.#operator.removeName(name);
      const target = isSame ? name : `copy-${++this.#nameCount}`;
      const mayGiveUp = !isSame && this.#draw.chance(300);
      const first = await this.#restore(target, backups, disturbance, mayGiveUp);
      if (first !== undefined) await this.#use({ ...spec, name: target }, first, backups);
    });
  }

  /** Draws what happens to a restore. */
  drawDisturbance(): Disturbance | undefined {
    const draw = this.#draw;
    if (draw.chance(250)) return undefined;
    return {
      step: draw.pick(disturbanceSteps),
      kind: draw.pick(kinds),
      hitsRestorer: draw.chance(500),
    };
  }

  async #save(name: string, shard: number): Promise<Backup> {
    const cluster = this.#cluster;
    for (let timeouts = this.#draw.pick([1, attemptTimeouts]); ; timeouts = attemptTimeouts) {
      const timeoutMs = timeouts * cluster.electionMs;
      const saved: { backup?: Backup } = {};
      const end = await this.#operator.attempt(
        `save ${name}/${shard}`,
        2 * timeoutMs,
        async (host) => {
          const { backups } = await host.backups.find(name, { timeoutMs });
          const acknowledged = [...cluster.groups.values()].map(
            (group) => [group.id, acknowledgedIndexOf(group)] as const,
          );
          const chunks = backups[shard]?.file({ timeoutMs });
          if (chunks === undefined) throw new Violation("contract", `${name} lacks a shard`);
          const file = await readBackupFile(chunks);
          const { label } = file;
          const group = cluster.group(label.id + label.shard);
          if (label.name !== name || label.shard !== shard || group.name !== name) {
            throw new Violation("contract", `the backup of ${name} says ${JSON.stringify(label)}`);
          }
          saved.backup = await checkBackup(file, group, new Map(acknowledged).get(group.id) ?? 0);
          if (!group.hasOpenedOn(host.id)) cluster.count("save-without-copy");
        },
      );
      if (end === "done" && saved.backup !== undefined) return saved.backup;
      this.#checkFailure("save", end);
      cluster.count("save-failed");
    }
  }

  /** Resolves with the first restored group, or with undefined if it has given up. */
  async #restore(
    name: string,
    backups: readonly Backup[],
    disturbance: Disturbance | undefined,
    mayGiveUp: boolean,
  ): Promise<GroupId | undefined> {
    const cluster = this.#cluster;
    const { names } = cluster;
    let calls: RestoreCall[] = [];
    let planned = disturbance;
    for (let timeouts = this.#draw.pick([1, 3, attemptTimeouts, attemptTimeouts]); ;) {
      const timeoutMs = timeouts * cluster.electionMs;
      const call = names.restoring(name, backups);
      const removals: Promise<void>[] = [];
      const attempt = { isOver: false };
      calls.push(call);
      const end = await this.#operator.attempt(`restore ${name}`, timeoutMs, async (host) => {
        const { catalog } = partsOf(host);
        const reached = (step: Disturbance["step"]): void => {
          if (planned?.step !== step || attempt.isOver) return;
          removals.push(this.#disturb(planned, host.id, name, call.first));
          planned = undefined;
        };
        const states = backups.map((backup, shard) =>
          this.#stateOf(backup, host, {
            onBegun: () => {
              if (shard === 0) call.first = catalog.state.names.get(name)?.first;
              reached("begun");
            },
            onSending: () => shard === backups.length - 1 && reached("sending"),
          }),
        );
        const unwatch = cluster.watch(() => {
          if (names.hasFinished(call)) reached("finished");
          else if (this.#areOpen(host, call.first, backups.length)) reached("opened");
        });
        try {
          const { label } = backups[0] ?? {};
          await host.backups.restore({ count: 0, ...label, name }, states, { timeoutMs });
        } finally {
          unwatch();
        }
        if (!names.hasFinished(call)) {
          throw new Violation("contract", `the restore of ${name} has resolved, and is unfinished`);
        }
        if (removals.length === 0) names.resolved(name, catalog.state);
      });
      attempt.isOver = true;
      if (end !== "done") this.#onRestoreFailed(call, end);
      await Promise.all(removals);
      calls = calls.filter(({ first }) => first === undefined || !cluster.group(first).isRemoved);
      const first = calls.find((one) => names.hasFinished(one))?.first;
      if (first !== undefined) {
        if (end !== "done") cluster.count("restore-finished-unanswered");
        return first;
      }
      if (mayGiveUp) return undefined;
      // A program that was still asking for the name has created it again.
      if (hasCode(end, "group_exists")) await this.#operator.removeName(name);
      timeouts = attemptTimeouts;
    }
  }

  #onRestoreFailed(call: RestoreCall, end: Error | undefined): void {
    this.#checkFailure("restore", end);
    if (end instanceof RaftError && end.outcome === "not-applied") this.#cluster.names.denied(call);
    if (call.first !== undefined) this.#cluster.count("restore-failed-half-way");
  }

  #checkFailure(what: string, end: "done" | Error | undefined): void {
    if (end === "done" || end === undefined) return;
    if (!(end instanceof RaftError)) throw end;
    if (possibleCodes.includes(end.code)) return;
    throw new Violation("contract", `a ${what} is rejected with ${end.message}`);
  }

  /** The content comes in two chunks, with a pause between them, as from a disk. */
  #stateOf(
    { index, term, contentBytes, checksum, bytes }: Backup,
    host: Host,
    { onBegun, onSending }: Record<"onBegun" | "onSending", () => unknown>,
  ): SavedState {
    const { timeline, plan } = this.#cluster;
    const { life } = this.#cluster.host(host.id);
    const cut = this.#draw.below(bytes.length);
    const pauseUs = this.#draw.below(plan.tickMs * usPerMs);
    async function* content(): AsyncGenerator<Uint8Array, void> {
      onBegun();
      yield bytes.slice(0, cut);
      onSending();
      await new Promise<void>((resolve) => timeline.add(pauseUs, "disk", resolve, life));
      yield bytes.slice(cut);
    }
    return { index, term, contentBytes, checksum, content };
  }

  /** Whether all founders of the `count` groups from `first` on are open. */
  #areOpen(host: Host, first: GroupId | undefined, count: number): boolean {
    if (first === undefined) return false;
    const { groups } = partsOf(host).catalog.state;
    return Array.from({ length: count }, (_, shard) => first + shard).every(
      (id) => this.#cluster.group(id).copies.length === groups.get(id)?.founders.length,
    );
  }

  /** Resolves once a removal is done. Other faults end by themselves, and occur only during an episode. */
  async #disturb(
    { kind, hitsRestorer }: Disturbance,
    restorer: NodeId,
    name: string,
    first: GroupId | undefined,
  ): Promise<void> {
    const cluster = this.#cluster;
    const draw = this.#draw;
    const { host } = cluster.host(restorer);
    const founders = host && partsOf(host).catalog.state.groups.get(first ?? 0)?.founders;
    const node = hitsRestorer ? restorer : hostOf(draw.pick(founders ?? [restorer]));
    const forMs = draw.pick([1, 4, 14]) * cluster.electionMs;
    await this.#operator.sleep(draw.below(2 * cluster.plan.frameUsMax + 1) / usPerMs);
    if (kind !== "removal" && cluster.isHealed) return;
    cluster.tell(() => `the restore of ${name} is disturbed at host ${node}: ${kind}`);
    cluster.count(`restore-meets-${kind === "kill" || kind === "power" ? "crash" : kind}`);
    if (kind === "removal") await this.#operator.removeName(name);
    else if (kind === "close") performFault(cluster, { kind, node, downMs: forMs });
    else if (kind === "cut") {
      const others = cluster.computers.flatMap(({ id }) => (id === node ? [] : [id]));
      performFault(cluster, { kind, links: between([node], others), forMs });
    } else {
      performFault(cluster, {
        kind: "crash",
        node,
        how: kind,
        survivePerMille: 500,
        downMs: forMs,
      });
    }
  }

  /** Lets the programs open the restored name, and the callers of the saved groups carry on. */
  async #use(spec: GroupSpec, first: GroupId, backups: readonly Backup[]): Promise<void> {
    const cluster = this.#cluster;
    cluster.want({ ...spec, hosts: undefined, isRestored: true });
    if (spec.count > 0) cluster.count("shards-restored");
    if (cluster.plan.durableMachine !== 0) cluster.count("durable-state-restored");
    for (const [shard, { label, calls }] of backups.entries()) {
      const [old, group] = [cluster.group(label.id + shard), cluster.group(first + shard)];
      const node = await this.#hostWithHandle(group);
      if (old.isRemoved) old.callAtOnce(cluster.born);
      // Their sessions and keys must have come along, or these commands would be applied again.
      const repeatable = calls.filter((record) => "command" in (commandOf(record) ?? {}));
      for (const { number, call } of repeatable.slice(-3)) {
        cluster.count("restored-command-repeated");
        group.call({ client: probeClient, node, number, timeoutMs: 0, abortMs: 0 }, { call });
      }
      group.callAtOnce([node]);
    }
  }

  async #hostWithHandle(group: Group): Promise<NodeId> {
    for (; ; await this.#operator.sleep(this.#cluster.plan.tickMs)) {
      const hosts = group.born.filter((id) => group.host(id).replica !== undefined);
      if (hosts.length > 0) return this.#draw.pick(hosts);
    }
  }
}
