import { type NodeId, none, punctuated, RaftError } from "@quorate/core";
import {
  type Clock,
  explain,
  type Finding,
  innerOf,
  ranked,
  type Replica,
  type ReplicaStatus,
} from "@quorate/runtime";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { CopyQuestion, CopyReport, HostInspector, HostReport } from "../api/overview.ts";
import type { Requests } from "../api/ports.ts";
import type { HostStatus } from "../api/status.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { groupsInUse } from "../catalog/retirement.ts";
import { copyCountDefault } from "../catalog/specs.ts";
import { type GroupRecord, hostsOf, nameOf, votersOf } from "../catalog/state.ts";
import { aboutCopy } from "../routing/errors.ts";
import { emptiedHosts, findingForHosts } from "./advice.ts";
import { causesIn } from "./causes.ts";
import type { Damage } from "./damage.ts";
import { downIn, type GroupFacts, type HostFacts, hostStatusOf } from "./facts.ts";
import type { Journals } from "./journals.ts";
import { decodeCopyQuestion, jsonOf } from "./question.ts";
import type { Startup } from "./startup.ts";
import { type GroupFindings, summedUp, unexplained } from "./summary.ts";
import { troublesIn } from "./troubles.ts";
import { limited } from "./words.ts";

/** What an inspector looks at. */
export interface InspectorDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly links: Requests;
  readonly catalog: Catalog;
  readonly journals: Journals;
  readonly copies: {
    /** What this host has of a group, if anything. */
    find(group: GroupId): LocalGroup | undefined;
    waitedMs(group: LocalGroup): number;
  };
  readonly startup: Startup;
  damageOf(group: GroupId): Damage | undefined;
  isOverdue(group: GroupId): boolean;
  isClosed(): boolean;
}

interface LocalGroup extends Pick<GroupFacts, "state" | "failure"> {
  readonly copy: Replica<unknown, unknown> | undefined;
}

/** Says how a host is doing, to its program and to the other hosts. It works only when it is asked. */
export class Inspector implements HostInspector {
  readonly catalog: Replica<undefined, undefined>;
  readonly hostOf: HostInspector["hostOf"] = hostOf;
  readonly #deps: InspectorDeps;

  constructor(deps: InspectorDeps) {
    this.#deps = deps;
    this.catalog = deps.catalog.replica;
    deps.links.serve("overview", async (_, request) =>
      jsonOf(request.length === 0 ? this.report() : this.#copyReport(decodeCopyQuestion(request))),
    );
  }

  status(): HostStatus {
    return hostStatusOf(this.#facts());
  }

  /** Looks at every copy. */
  report(): HostReport {
    const report = this.#reportOn(this.#factsInService());
    return { ...report, findings: report.findings.map(limited) };
  }

  diagnose(): ReturnType<HostInspector["diagnose"]> {
    const facts = this.#factsInService();
    const { findings } = this.#reportOn(facts);
    // A host that has stopped hears nobody, which says nothing about the groups.
    const troubles = this.#deps.isClosed() ? [] : troublesIn(facts, findings);
    return { findings: findings.map(limited), troubles };
  }

  /** Its findings list all their groups. */
  #reportOn(facts: HostFacts): HostReport {
    const { startup } = this.#deps;
    const down = downIn(facts);
    const own = this.catalog.status();
    const told: GroupFindings[] = [];
    const copies: CopyReport[] = [];
    const sizes = sizesOf(own);
    for (const group of facts.groups) {
      const { name, state, leader } = group;
      if (state === "elsewhere") continue;
      const status =
        state === "failed" ? undefined : this.#deps.copies.find(group.id)?.copy?.status();
      if (status === undefined) {
        const severity = group.move?.to === facts.id ? "info" : "warning";
        copies.push({ name, term: 0, leader, appliedIndex: 0, severity });
        continue;
      }
      const findings = unexplained(explain(status), group, down).filter(
        // The read that waits is the one by which the host learns that the copy has caught up.
        ({ code }) => code !== "reads_stalled" || !startup.isBehind(group.id),
      );
      if (findings.length > 0) told.push({ name, findings });
      const { term, appliedIndex } = status;
      copies.push({ name, term, leader, appliedIndex, severity: findings[0]?.severity });
      sizes.memoryBytes += sizesOf(status).memoryBytes;
      sizes.logBytes += status.logBytes;
    }
    const ofCatalog = emptiedHosts(own).includes(facts.id)
      ? []
      : unexplained(explain(own), { voters: own.voters, move: undefined }, down);
    const findings = this.#deps.isClosed()
      ? [endOf(own)]
      : ranked([
          ...causesIn(facts, own),
          ...startup.findings(),
          ...summedUp([...told, { findings: ofCatalog }]),
        ]);
    return {
      atMs: this.#deps.clock.now(),
      findings: findings.map(findingForHosts),
      copies,
      ...sizes,
    };
  }

  isReady(isLocal: boolean): boolean {
    if (this.#deps.isClosed() || innerOf(this.catalog).fileWatch?.trouble?.isDeleted === true) {
      return false;
    }
    return isLocal || this.#deps.startup.isReady();
  }

  followCopies(onOpen: Parameters<HostInspector["followCopies"]>[0]): void {
    this.#deps.journals.follow(onOpen);
  }

  copiesOf(name: string): ReturnType<HostInspector["copiesOf"]> {
    return this.#recordOf(name)?.copies.map(({ node }) => ({ id: node, host: hostOf(node) }));
  }

  ask(to: NodeId, question: CopyQuestion | undefined, timeoutMs: number): Promise<Uint8Array> {
    const request = question === undefined ? new Uint8Array() : jsonOf(question);
    return this.#deps.links.ask(to, "overview", request, timeoutMs);
  }

  /** As a member of the store reports itself. A host does not know the version of the package. */
  #copyReport(question: CopyQuestion): object {
    const record = this.#recordOf(question.group);
    const local = record && this.#deps.copies.find(record.id);
    const journal = record && this.#deps.journals.of(record.id);
    if (local?.copy === undefined || journal === undefined) {
      const why = local?.failure === undefined ? "" : `: ${aboutCopy(local.failure.message)}`;
      throw new RaftError("unavailable", `its copy is ${local?.state ?? "elsewhere"}${why}`);
    }
    const status = local.copy.status();
    const hosts = this.catalog.members.list().members;
    const members = local.copy.members.list().members.map(({ id, role, priority }) => {
      const address = hosts.find((host) => host.id === hostOf(id))?.address ?? "";
      return { id, role, priority, address: `${address} (host ${hostOf(id)})`.trimStart() };
    });
    const findings = explain(status).map(findingForHosts);
    return { ...journal.newsFor(question, status.id), version: "", status, findings, members };
  }

  #recordOf(name: string): GroupRecord | undefined {
    return groupsInUse(this.#deps.catalog.state).find((group) => nameOf(group) === name);
  }

  /** Leaves out the groups that are being restored. Whatever goes wrong with those fails their restore. */
  #factsInService(): HostFacts {
    const { state } = this.#deps.catalog;
    return this.#facts(groupsInUse(state).filter(({ named }) => !state.restores.has(named.first)));
  }

  #facts(groups: readonly GroupRecord[] = groupsInUse(this.#deps.catalog.state)): HostFacts {
    const { id, catalog, links } = this.#deps;
    const { members, removed } = this.catalog.members.list();
    // By default, a group has a copy on each host of a cluster that has never had enough of them.
    const defaultCount =
      members.length + removed.length < copyCountDefault ? members.length : copyCountDefault;
    const hosts = members.map(({ id: host, address }) => ({
      id: host,
      address,
      isAlive: links.isAlive(host),
      isDrained: catalog.state.drains.has(host),
    }));
    return {
      id,
      hosts,
      groups: groups.map((group) => this.#factsOf(group, defaultCount)),
    };
  }

  #factsOf(record: GroupRecord, defaultCount: number): GroupFacts {
    const { id, copies, move, declined, named } = record;
    const local = this.#deps.copies.find(id);
    const [hosts, journal] = [hostsOf(record), this.#deps.journals.of(id)];
    const isOpen = local?.copy !== undefined && hosts.includes(this.#deps.id);
    const state = isOpen && journal?.isRunning === true ? "running" : (local?.state ?? "elsewhere");
    const waitedMs = local && state === "unclaimed" ? this.#deps.copies.waitedMs(local) : 0;
    const isOverdue = move !== undefined && this.#deps.isOverdue(id);
    return {
      id,
      name: nameOf(record),
      set: named.name,
      lacksCopy: state !== "elsewhere" && local?.copy === undefined,
      hosts,
      voters: votersOf(record),
      leader: hostOf(journal?.leader ?? none),
      lost: copies.filter((copy) => copy.state === "lost").map(({ node }) => hostOf(node)),
      declined,
      wantedCount:
        named.copies === copyCountDefault && named.hosts.length === 0 ? defaultCount : named.copies,
      isPinned: named.hosts.length > 0,
      move: move && { from: hostOf(move.from), to: hostOf(move.to), isOverdue },
      state,
      failure: local?.failure,
      damage: state === "failed" ? this.#deps.damageOf(id) : undefined,
      waitedMs,
    };
  }
}

function sizesOf({ memory, logBytes }: ReplicaStatus): { memoryBytes: number; logBytes: number } {
  return { memoryBytes: memory.stateBytes + memory.logBytes, logBytes };
}

/** Why a host has stopped. All else follows from that. */
function endOf({ id, state, failure }: ReplicaStatus): Finding {
  if (state === "removed") {
    const message = `Host ${id} was removed from its cluster for good.`;
    const remedy = "To come back, it needs an empty data directory and an id that was never used.";
    return { code: "replica_removed", severity: "error", message, remedy };
  }
  const remedy = `Start host ${id} again.`;
  if (failure === undefined) {
    return { code: "replica_closed", severity: "error", message: `Host ${id} is closed.`, remedy };
  }
  const message = `Host ${id} has stopped, since its catalog has failed: ${punctuated(failure)}`;
  return { code: "replica_failed", severity: "error", message, remedy };
}
