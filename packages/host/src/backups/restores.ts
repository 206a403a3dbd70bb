import {
  asError,
  expected,
  hasCode,
  membersOf,
  type NodeId,
  RaftError,
  shown,
  withUnknownOutcome,
} from "@quorate/core";
import { type CallOptions, newSnapshotId, Pipe, randomUint52, Scope } from "@quorate/runtime";
import type { SavedState } from "../api/backups.ts";
import { type GroupId, hostOf } from "../api/ids.ts";
import { unknownKindWords } from "../api/ports.ts";
import { catchUp, newCall, submit, untilHolds } from "../catalog/call.ts";
import { isRetired } from "../catalog/retirement.ts";
import { groupIdsOf, type GroupSpec, type NameRecord } from "../catalog/state.ts";
import { waitTimeouts } from "../copies/copies.ts";
import { type BackupDeps, transferMsDefault } from "./deps.ts";
import { abandoned, withoutMachine } from "./found.ts";
import { decodeNumber, encodeBackupRequest } from "./messages.ts";
import type { Streams } from "./streams.ts";

/** How many shards of one restore may have been sent, and not run yet. */
const openingCountMax = 16;
/** How long a step may take that moves no state, in milliseconds. */
const stepMsMax = 60_000;

/**
 * The restores that this host carries out. See "Restores" in `docs/internals/hosts.md`.
 *
 * A restore lasts only as long as its call. So this also abandons those whose calls are gone: its own after a
 * failure or a restart, and on the catalog's leader those of a host that has fallen silent.
 */
export class Restores {
  readonly #deps: BackupDeps;
  readonly #streams: Streams;
  /** The tokens of the calls in progress. */
  readonly #tokens = new Set<number>();
  #isSupervising = false;

  constructor(deps: BackupDeps, streams: Streams) {
    this.#deps = deps;
    this.#streams = streams;
    deps.catalog.onChange(() => void this.#supervise());
    void this.#supervise();
  }

  /** See `HostBackups.restore`. */
  async run(
    spec: GroupSpec,
    states: readonly SavedState[],
    options: CallOptions,
  ): Promise<NodeId[]> {
    const { catalog, random } = this.#deps;
    const call = newCall(this.#deps, options, transferMsDefault);
    const token = randomUint52(random);
    this.#tokens.add(token);
    let mayBeFinished = false;
    try {
      const named = await this.#begin(spec, token, this.#stepOf(call));
      const hosts = await this.#send(named, states, call);
      const step = this.#stepOf(call);
      if (!catalog.state.restores.has(named.first)) throw abandoned();
      mayBeFinished = true;
      await submit(step, catalog, { kind: "finish", group: named.first });
      const { groups, restores } = catalog.state;
      // A name that is gone was either abandoned, or finished, used and removed. The catalog keeps no trace.
      mayBeFinished = !restores.has(named.first);
      if (restores.has(named.first) || !groups.has(named.first)) throw abandoned();
      return hosts;
    } catch (error) {
      throw mayBeFinished ? withUnknownOutcome(error) : withoutEffect(error);
    } finally {
      call.stop();
      this.#tokens.delete(token);
      this.#abandonOwn();
    }
  }

  #stepOf(call: Scope): Scope {
    return newCall(this.#deps, { ...call.left, timeoutMs: Math.min(stepMsMax, call.leftMs) });
  }

  /** Takes the name in the catalog, and waits until its founders are chosen. */
  async #begin(spec: GroupSpec, token: number, step: Scope): Promise<NameRecord> {
    const { id: host, catalog } = this.#deps;
    for (;;) {
      await catchUp(step, this.#deps);
      await this.#untilFree(spec.name, step);
      const members = membersOf(catalog.replica.members.list().confState);
      const able = await Promise.all(members.map((id) => this.#check(id, spec, step)));
      const declined = members.filter((_, at) => able[at] !== true);
      if (declined.length === members.length) throw withoutMachine(spec.name);
      const isUsable = (id: NodeId): boolean =>
        members.includes(id) && !catalog.state.drains.has(id);
      const hosts = spec.hosts.every(isUsable) ? spec.hosts : [];
      await submit(step, catalog, { kind: "restore", ...spec, hosts, host, token, declined });
      const named = catalog.state.names.get(spec.name);
      // Somebody else may have taken the name first.
      if (named === undefined || catalog.state.restores.get(named.first)?.token !== token) continue;
      for (const id of groupIdsOf(named)) {
        await untilHolds(step, catalog, () => catalog.state.groups.get(id)?.founders.length !== 0);
      }
      return named;
    }
  }

  /** Waits while the name is being removed or restored. Rejects with `group_exists` if it is in use. */
  async #untilFree(name: string, step: Scope): Promise<void> {
    const { catalog } = this.#deps;
    const isSettled = (): boolean => {
      const { state } = catalog;
      const named = state.names.get(name);
      return named === undefined || !(isRetired(state, named) || state.restores.has(named.first));
    };
    const what = (): string => `the end of a removal of ${shown(name)}, or of another restore`;
    await untilHolds(step, catalog, isSettled, what);
    if (!catalog.state.names.has(name)) return;
    throw new RaftError(
      "group_exists",
      `${shown(name)} exists, and a restore never overwrites: remove it first, or restore under another name`,
    );
  }

  /** Resolves with whether `host` has a state machine for the name. Rejects unless it knows restores. */
  async #check(host: NodeId, { name, count }: GroupSpec, step: Scope): Promise<boolean> {
    const { links, clock, electionMs } = this.#deps;
    const request = encodeBackupRequest({ method: "check", name, count });
    for (const giveUpMs = clock.now() + waitTimeouts * electionMs; ;) {
      const asking = links.ask(host, "backup", request, 2 * electionMs).catch(expected);
      const answer = await step.wait(`host ${host}`, asking);
      if (!(answer instanceof RaftError)) return decodeNumber(answer) === 1;
      if (answer.reason.includes(unknownKindWords)) throw tooOld(host);
      if (clock.now() >= giveUpMs) throw unanswered(host, answer);
      await step.pause(`host ${host}: ${answer.reason}`, electionMs / 4);
    }
  }

  /** Sends each state to the founders of its group. Resolves with their hosts once all copies run. */
  async #send(named: NameRecord, states: readonly SavedState[], call: Scope): Promise<NodeId[]> {
    const { catalog } = this.#deps;
    const all = new Set<NodeId>();
    const offered = new Set<number>();
    const opening: Promise<unknown>[] = [];
    let failure: { readonly error: unknown } | undefined;
    // A founder that fails no longer reads, so its failure must end every wait of the call.
    const onFailed = (error: unknown): void => {
      failure ??= { error };
      call.stop();
    };
    try {
      for (const [shard, state] of states.entries()) {
        const group = catalog.state.groups.get(named.first + shard);
        if (group === undefined) throw abandoned();
        const pipes = group.founders.map((node) => {
          const pipe = new Pipe();
          const stream = this.#streams.offer(pipe, hostOf(node));
          offered.add(stream);
          all.add(hostOf(node));
          const founding = this.#found(hostOf(node), { group: group.id, stream }, state, call);
          opening.push(founding.then(() => offered.delete(stream), onFailed));
          return pipe;
        });
        await call.wait("the hosts to store the state", copyInto(pipes, state.content()));
        const earlier = opening.splice(0, opening.length - openingCountMax * pipes.length);
        await call.wait("the restored copies to open", Promise.all(earlier));
      }
      await call.wait("the restored copies to open", Promise.all(opening));
      call.checkOpen();
      return [...all].sort((a, b) => a - b);
    } catch (error) {
      throw failure === undefined ? error : failure.error;
    } finally {
      for (const stream of offered) this.#streams.drop(stream);
    }
  }

  async #found(
    host: NodeId,
    ids: { readonly group: GroupId; readonly stream: number },
    { index, term, contentBytes, checksum }: SavedState,
    call: Scope,
  ): Promise<void> {
    const { links, random } = this.#deps;
    const state = { index, term, contentBytes, checksum, snapshotId: newSnapshotId(random) };
    const request = encodeBackupRequest({ method: "found", ...ids, ...state });
    await links.ask(host, "backup", request, call.leftMs).catch((cause: unknown) => {
      const { code, reason } = expected(cause);
      throw new RaftError(code, `host ${host} could not restore its copy: ${reason}`, { cause });
    });
  }

  #abandonOwn(): void {
    const { id, catalog } = this.#deps;
    for (const [group, { host, token }] of catalog.state.restores) {
      if (host === id && !this.#tokens.has(token)) this.#abandon(group, () => true);
    }
  }

  #abandon(group: GroupId, isWanted: () => boolean): void {
    const { catalog } = this.#deps;
    void catalog.submit(
      { kind: "abandon", group },
      () => catalog.state.restores.has(group) && isWanted(),
    );
  }

  /** Looks at the restores of the catalog once in an election timeout, for as long as there are any. */
  async #supervise(): Promise<void> {
    const { catalog, links, clock, signal, electionMs } = this.#deps;
    if (this.#isSupervising || catalog.state.restores.size === 0) return;
    this.#isSupervising = true;
    const scope = new Scope(clock, signal);
    const isOrphaned = (host: NodeId): boolean =>
      !links.isAlive(host) && catalog.replica.status().role === "leader";
    let silences = new Map<GroupId, number>();
    while (scope.isRunning && catalog.state.restores.size > 0) {
      this.#abandonOwn();
      const earlier = silences;
      silences = new Map();
      for (const [group, { host }] of catalog.state.restores) {
        const count = isOrphaned(host) ? (earlier.get(group) ?? 0) + 1 : 0;
        silences.set(group, count);
        if (count >= waitTimeouts) this.#abandon(group, () => isOrphaned(host));
      }
      await scope.sleep(electionMs, { keepAlive: false });
    }
    this.#isSupervising = false;
  }
}

/** Writes `content` to all of `pipes`, at the pace of the slowest. */
async function copyInto(pipes: readonly Pipe[], content: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const chunk of content) await Promise.all(pipes.map((pipe) => pipe.write(chunk)));
  for (const pipe of pipes) pipe.end();
}

/** A restore that was not finished leaves nothing behind, whatever became of its steps. */
function withoutEffect(thrown: unknown): Error {
  const error = asError(thrown);
  if (!(error instanceof RaftError) || error.outcome === "not-applied") return error;
  const code =
    hasCode(error, "deadline_exceeded") || hasCode(error, "leadership_lost")
      ? "unavailable"
      : error.code;
  return new RaftError(code, error.reason, { outcome: "not-applied", cause: error });
}

function tooOld(host: NodeId): RaftError {
  return new RaftError(
    "unsupported_version",
    `host ${host} runs Quorate 0.9.0 or older, and would stop at a restore: upgrade every host first`,
  );
}

function unanswered(host: NodeId, cause: RaftError): RaftError {
  return new RaftError(
    "unavailable",
    `a restore needs an answer from every host, since one of an older version would stop at it, but host ` +
      `${host} has given none (${cause.reason}): start that host, or remove it if it is lost`,
    { cause },
  );
}
