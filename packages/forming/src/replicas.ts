import { assert, type NodeId, none, RaftError } from "@quorate/core";
import {
  type InnerCompanion,
  type InnerHost,
  innerOf,
  type Missing,
  noCompanion,
  openInnerReplica,
  repairWarning,
  Scope,
  type StateMachine,
} from "@quorate/runtime";
import type { ReplicaFacade } from "./facade.ts";
import { isPassingDiskError } from "@quorate/wal";
import type { Folder } from "./folder.ts";
import type { LogOwner } from "./logs.ts";
import type { StoredLease } from "./lease/member.ts";
import { Member, type MemberDeps } from "./member.ts";
import { InstanceNetwork } from "./network.ts";
import type { InstanceOptions } from "./options.ts";
import { isLosslessAfter } from "./rules/origin.ts";

/**
 * Starts and closes the replicas of an instance, one at a time. They share the user's state machine, which
 * is reset to its initial state in between, and the user's companion, which sees only the facade.
 */
export class Replicas<Query, Answer> {
  /** The member of the current replica, or undefined while there is no replica. */
  member: Member<Query, Answer> | undefined;
  readonly #options: InstanceOptions<Query, Answer>;
  readonly #facade: ReplicaFacade<Query, Answer>;
  readonly #deps: MemberDeps;
  /** A snapshot of the state machine from before its first command. */
  #blank: readonly Uint8Array[] | undefined;
  /** While a replica is being replaced, the origin of the group that callers last saw. */
  #formerOrigin: string | undefined;
  /** The origin of the group with which this process has last caught up. */
  #servedOrigin: string | undefined;

  constructor(
    options: InstanceOptions<Query, Answer>,
    facade: ReplicaFacade<Query, Answer>,
    deps: MemberDeps,
  ) {
    this.#options = options;
    this.#facade = facade;
    this.#deps = deps;
  }

  /** Starts a replica from the log in `folder`. Rejects as `openReplica` does. */
  async open(folder: Folder): Promise<Member<Query, Answer>> {
    const { state: stored } = folder;
    assert(stored.kind === "member", "only a valid log is opened");
    const { id } = stored;
    const store = (change: StoredLease): Promise<boolean> => this.amend(folder, stored, change);
    const { endpoint, stateMachine, onMissing, warn } = this.#options;
    if (this.#blank === undefined) this.#blank = await saved(stateMachine);
    else await restore(stateMachine, this.#blank);
    let member: Member<Query, Answer> | undefined;
    const isSpare = (peer: NodeId): boolean => member?.isSpare(peer) === true;
    const network = new InstanceNetwork(endpoint.network(id, isSpare), id);
    const options = {
      ...this.#options,
      id,
      voters: [],
      join: true,
      address: endpoint.address,
      network,
      leadsAlone: true,
      companion: this.#companion(),
      onMissing: onMissing ?? ((missing: Missing) => warn(repairWarning(`node ${id}`, missing))),
    };
    const instance: InnerCompanion<Query, Answer, InnerHost<Query, Answer>> = {
      start: (link) => {
        this.member = member = new Member(link, network, { stored, store, ...this.#deps });
        link.replica.subscribe((event) => {
          if (event.kind === "failed") this.#deps.onBroken(event.error);
        });
      },
      answer: async (request) => (await member?.answer(request)) ?? new Uint8Array(0),
      stop: () => member?.stop(),
      isCalm: () => member?.isCalm === true,
      isLeaving: () => this.#deps.about().isLeaving,
    };
    await openInnerReplica(options, { instance }).catch(async (error: unknown) => {
      await network.close();
      throw error;
    });
    assert(member !== undefined, "a replica that was opened has begun to work");
    return member;
  }

  /**
   * Like `Folder.amend`, but resolves with false if the disk fails. The member goes on after a transient error,
   * and warns if that is repeated. Any other error stops the instance.
   */
  async amend(folder: Folder, owner: LogOwner, change?: StoredLease): Promise<boolean> {
    const task = innerOf(this.member?.replica).background?.task("write-instance-state");
    try {
      const isStored = await folder.amend(owner, change);
      task?.clear();
      return isStored;
    } catch (error) {
      if (isPassingDiskError(error)) task?.fail(error);
      else this.#deps.onBroken(error);
      return false;
    }
  }

  /**
   * Lets the current replica save its state and fail, if its log was deleted. Returns undefined if there is
   * nothing to check or to save. Rejects when the instance stops, as it does when the replica fails.
   */
  checkFiles(): Promise<void> | undefined {
    const replica = this.member?.replica;
    const { fileWatch } = innerOf(replica);
    if (replica === undefined || fileWatch === undefined) return undefined;
    // A log that is discarded for being empty must not get the time to take entries.
    const { state, commitIndex } = replica.status();
    if (state === "failed" || commitIndex === none) return undefined;
    const { clock, signal } = this.#options;
    return new Scope(clock, signal).wait("the files of the log", fileWatch.check());
  }

  /** Closes the current replica, and makes calls wait for the next one. */
  async replace(): Promise<void> {
    const checking = this.checkFiles();
    if (checking !== undefined) await checking;
    this.#facade.suspend();
    this.#formerOrigin ??= this.member?.network.origin ?? "";
    await this.member?.replica.close();
    this.member = undefined;
    this.#options.companion?.onReplacing?.();
  }

  /** Lets waiting calls proceed. Call this when the new replica has caught up. */
  resume(): void {
    const former = this.#formerOrigin;
    const [served, origin] = [this.#servedOrigin, this.member?.network.origin];
    const isSameGroup = former === undefined || former === origin;
    // A process that has only just started cannot know whether the folders are old clones.
    this.#facade.life.hasLostNothing =
      this.#options.pool !== undefined &&
      served !== undefined &&
      isLosslessAfter(origin ?? "", served);
    this.#servedOrigin = origin;
    this.#formerOrigin = undefined;
    this.#facade.resume(isSameGroup);
    if (former !== undefined) this.#options.companion?.onReplaced?.(isSameGroup);
  }

  /** Closes the last replica, and stops the companion. */
  async close(): Promise<void> {
    const replica = this.member?.replica;
    // The instance has ended for another reason, so nobody else says what has become of the state.
    replica?.subscribe((event) => {
      if (event.kind !== "failed" || innerOf(replica).fileWatch?.trouble?.isDeleted !== true) {
        return;
      }
      if (event.error instanceof RaftError) this.#options.warn(event.error);
    });
    await replica?.close();
    if (this.#facade.isAttached) this.#options.companion?.stop();
  }

  #companion(): InnerCompanion<Query, Answer> {
    const { companion } = this.#options;
    const facade = this.#facade;
    return {
      awaitsCommits: companion?.awaitsCommits === true,
      afterProposers: companion?.afterProposers,
      start: (link) => {
        const isFirst = !facade.isAttached;
        facade.attach(link);
        if (isFirst) companion?.start(facade.companionHost());
      },
      answer: (request) => companion?.answer(request) ?? Promise.reject(noCompanion(facade.id)),
      stop: () => {},
      ...(companion?.checkVoter && { checkVoter: (id) => companion.checkVoter?.(id) }),
    };
  }
}

async function saved({ snapshots }: StateMachine<never, unknown>): Promise<Uint8Array[]> {
  assert(snapshots?.kind === "memory", "the options were validated");
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshots.save()) chunks.push(Uint8Array.from(chunk));
  return chunks;
}

function restore(
  { snapshots }: StateMachine<never, unknown>,
  chunks: readonly Uint8Array[],
): Promise<void> {
  assert(snapshots?.kind === "memory", "the options were validated");
  return snapshots.restore(
    (async function* copies() {
      for (const chunk of chunks) yield chunk.slice();
    })(),
  );
}
