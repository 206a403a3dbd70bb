import { expected, type NodeId, RaftError } from "@quorate/core";
import type { MembersView, ReplicaMembers } from "@quorate/runtime";
import { instanceCountMax } from "./rules/limits.ts";
import type { SeenMember } from "./rules/voters.ts";

type Reply = (result: NodeId | RaftError) => void;

/** Returns the highest id that a group has given out. The highest removed ids are always remembered. */
export function lastIdOf({ members, removed }: MembersView): NodeId {
  return Math.max(...members.map(({ id }) => id), ...removed);
}

/**
 * The instances that wait at a leader to become learners. Each gets the next free id, and receives it only
 * once the change is committed, so no two instances ever receive the same. If the answer is lost, the id
 * stays unused.
 */
export class Admissions {
  readonly #waiting = new Map<string, Reply>();

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Queues the instance at `address`. Resolves with its id, or with the reason why it gets none. */
  enter(address: string): Promise<NodeId | RaftError> {
    if (this.#waiting.size >= instanceCountMax) return Promise.resolve(full());
    return new Promise((reply) => {
      this.#waiting.get(address)?.(new RaftError("unavailable", "it has asked again"));
      this.#waiting.set(address, reply);
    });
  }

  /** Answers all waiting instances with `error`. */
  refuse(error: RaftError): void {
    for (const reply of this.#waiting.values()) reply(error);
    this.#waiting.clear();
  }

  /** Adds all waiting instances in one configuration change, and answers them. */
  async admit(
    members: ReplicaMembers,
    seen: readonly SeenMember[],
    timeoutMs: number,
  ): Promise<void> {
    const isWanted = members.list().members.some(({ address }) => this.#waiting.has(address));
    if (isWanted) await correctAddresses(members, seen, timeoutMs).catch(expected);
    const view = members.list();
    const joiners = new Map<string, Reply>();
    let count = view.members.length;
    for (const [address, reply] of this.#waiting) {
      const holder = view.members.find((member) => member.address === address);
      const isTaken = seen.some(({ id, isResponsive }) => id === holder?.id && isResponsive);
      if (isTaken) reply(taken(address));
      else if (holder?.role !== "learner" && ++count > instanceCountMax) reply(full());
      else joiners.set(address, reply);
    }
    this.#waiting.clear();
    if (joiners.size === 0) return;
    const firstId = await add(members, [...joiners.keys()], timeoutMs).catch(expected);
    for (const [place, reply] of [...joiners.values()].entries()) {
      reply(firstId instanceof RaftError ? firstId : firstId + place);
    }
  }
}

/**
 * Records the addresses that running members have reported. After quick restarts in which addresses were
 * exchanged, the log may have a member where it no longer is, and that would keep a joiner out for ever.
 */
async function correctAddresses(
  members: ReplicaMembers,
  seen: readonly SeenMember[],
  timeoutMs: number,
): Promise<void> {
  const running = seen.filter(({ isResponsive }) => isResponsive);
  for (const { id, address } of running) {
    const holder = members.list().members.find((member) => member.address === address);
    // If another running member has the address in the log, that one is corrected first.
    if (address === undefined || running.some((member) => member.id === holder?.id)) continue;
    if (holder !== undefined) await members.update({ id: holder.id, address: "" }, { timeoutMs });
    await members.update({ id, address }, { timeoutMs });
  }
}

/**
 * Adds a learner for each of `addresses`, and returns the first of the new ids. If a silent member still
 * has one of the addresses, a voter loses the address, and a learner is removed.
 */
async function add(
  members: ReplicaMembers,
  addresses: readonly string[],
  timeoutMs: number,
): Promise<NodeId> {
  for (const { id, role, address } of members.list().members) {
    if (role === "learner" || !addresses.includes(address)) continue;
    await members.update({ id, address: "" }, { timeoutMs });
  }
  const view = members.list();
  const firstId = lastIdOf(view) + 1;
  const staying = view.members.filter(
    ({ role, address }) => role === "learner" && !addresses.includes(address),
  );
  const learners = [
    ...staying.map(({ id }) => id),
    ...addresses.map((address, place) => ({ id: firstId + place, address })),
  ];
  await members.set(
    { voters: view.confState.voters, learners },
    { ifIndex: view.index, timeoutMs },
  );
  return firstId;
}

function full(): RaftError {
  return new RaftError(
    "quota_exceeded",
    `the group has ${instanceCountMax} members, and takes no more: run at most ${instanceCountMax / 2} ` +
      "instances as members, and let all other processes be their clients",
  );
}

function taken(address: string): RaftError {
  return new RaftError(
    "invalid_options",
    `a running member is at ${address} too: give each instance an address at which the others reach it`,
  );
}
