import { isOn, type LogIndex, type NodeId, RaftError } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { type MembersView, type MemberWish, Scope } from "@quorate/runtime";
import { type Caller, checkRoot } from "@quorate/store";
import { etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import type { EtcdMemberOptions } from "../api/options.ts";
import { type RaftAttributes, setRaftAttributes } from "./attributes.ts";
import { memberIdOf, nodeIdOf } from "./ids.ts";
import type { Listed, MemberList } from "./member-list.ts";
import { addressOfPeerUrl } from "./peer-url.ts";
import { checkGrowth, checkRemoval } from "./strict-reconfig.ts";

/** How long a change waits for another one before it looks again, in milliseconds. */
const retryMs = 50;

/** The time that is left of a call, as the options of its next step. */
export type Left = () => { readonly timeoutMs: number };

/** Who asks for a change, and how long they wait. */
export interface Requester {
  readonly caller: Caller;
  readonly left: Left;
}

/** A change as it is decided: what to ask of the group, and what to note before. */
interface Decision {
  readonly wish: MemberWish;
  readonly note?: () => Promise<unknown>;
}

/** Changes of members by etcd's rules. Each resolves with the members after it. */
export class MemberChanges {
  readonly #node: EtcdNode;
  readonly #memberList: MemberList;
  readonly #isStrict: boolean;
  readonly #learnerCountMax: number;

  constructor(node: EtcdNode, memberList: MemberList, options: EtcdMemberOptions) {
    this.#node = node;
    this.#memberList = memberList;
    this.#isStrict = isOn("isStrict", options.isStrict ?? true);
    this.#learnerCountMax = options.learnerCountMax ?? 1;
  }

  /** Even a voter begins as a learner, so that the group never waits for a member that is yet to start. */
  async add(
    urls: readonly string[],
    isLearner: boolean,
    requester: Requester,
  ): Promise<{ readonly raftAttributes: RaftAttributes; readonly members: Listed[] }> {
    const { left } = requester;
    const { peerUrls, address } = placeOf(urls);
    const raftAttributes = { id: this.#newId(peerUrls), name: "", peerUrls, isVoteDue: !isLearner };
    const id = nodeIdOf(raftAttributes.id);
    // Without a majority, this is said at once.
    if (this.#isStrict && !isLearner) checkGrowth(this.#memberList.list(), this.#reached());
    const view = await this.#change(requester, (members) => {
      if (members.some(({ node }) => node === id)) throw etcdError("memberExists");
      checkVacant(members, peerUrls, address);
      if (isLearner && members.filter((one) => one.isLearner).length >= this.#learnerCountMax) {
        throw etcdError("tooManyLearners");
      }
      return {
        note: () => this.#node.store.administer(setRaftAttributes(id, raftAttributes), left()),
        wish: { kind: "add", id, address, as: "learner" },
      };
    });
    return { raftAttributes, members: await this.#after(view, left) };
  }

  async remove(id: bigint, requester: Requester): Promise<Listed[]> {
    const { replica } = this.#node;
    const known = this.#memberList.list();
    const check = (members: readonly Listed[], leaver: Listed | undefined): void => {
      if (this.#isStrict && leaver !== undefined) checkRemoval(members, leaver, this.#reached());
    };
    check(
      known,
      known.find((member) => member.id === id),
    );
    const isSelf = id === this.#memberList.ownId;
    try {
      const view = await this.#change(requester, (members) => {
        const leaver = found(members, id);
        check(members, leaver);
        if (!members.some((one) => one.votes && one !== leaver)) {
          throw etcdError("notEnoughStarted");
        }
        return { wish: { kind: "remove", id: leaver.node } };
      });
      return isSelf ? this.#memberList.list(view) : await this.#after(view, requester.left);
    } catch (error) {
      // This member may learn of its removal before the leader has answered.
      if (!isSelf || replica.status().state !== "removed") throw error;
      return known.filter((member) => member.id !== id);
    }
  }

  async update(id: bigint, urls: readonly string[], requester: Requester): Promise<Listed[]> {
    const { left } = requester;
    const { peerUrls, address } = placeOf(urls);
    const view = await this.#change(requester, (members) => {
      const member = found(members, id);
      const { node, name } = member;
      checkVacant(
        members.filter((other) => other !== member),
        peerUrls,
        address,
      );
      const raftAttributes = {
        id,
        name,
        isVoteDue: false,
        ...this.#memberList.raftAttributesOf(node),
        peerUrls,
      };
      return {
        note: () => this.#node.store.administer(setRaftAttributes(node, raftAttributes), left()),
        wish: { kind: "update", id: node, address },
      };
    });
    return this.#after(view, left);
  }

  async promote(id: bigint, { caller, left }: Requester): Promise<Listed[]> {
    // A learner that is in step needs a round trip or two, and nobody waits for one that is not.
    const briefly: Left = () => ({
      timeoutMs: Math.min(left().timeoutMs, 2 * this.#node.limits.electionMs),
    });
    try {
      const view = await this.#change({ caller, left: briefly }, (members) => {
        const { node, isLearner, name } = found(members, id);
        if (!isLearner) throw etcdError("memberNotLearner");
        if (name === "") throw etcdError("learnerNotReady");
        return { wish: { kind: "promote", id: node } };
      });
      return await this.#after(view, left);
    } catch (error) {
      const isBehind = error instanceof RaftError && error.code === "catch_up_failed";
      throw isBehind ? etcdError("learnerNotReady") : error;
    }
  }

  /** Decides on the members as they are now, and again if they change before the decision takes effect. */
  async #change(
    { caller, left }: Requester,
    decide: (members: readonly Listed[]) => Decision,
  ): Promise<MembersView> {
    const { store, replica } = this.#node;
    for (;;) {
      // The group itself knows nothing of users, and this member may have been behind.
      checkRoot((await store.readAdmin(left())).access, caller);
      const view = replica.members.list();
      const { wish, note } = decide(this.#memberList.list(view));
      await note?.();
      try {
        return await this.#ask(wish, left, view.index);
      } catch (error) {
        const code = error instanceof RaftError ? error.code : undefined;
        if (code !== "change_pending" && code !== "configuration_changed") throw error;
      }
      await new Scope(new UnfakedClock()).sleep(retryMs);
    }
  }

  /** If the leader changes meanwhile, the next one is asked: repeating a change that was made does no harm. */
  async #ask(wish: MemberWish, left: Left, ifIndex?: LogIndex): Promise<MembersView> {
    try {
      return await this.#node.replica.members.change(wish, {
        ...left(),
        ...(ifIndex !== undefined && { ifIndex }),
        isTimeoutFixed: true,
      });
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "leadership_lost") throw error;
      return this.#ask(wish, left);
    }
  }

  /** Lets this member catch up with a change, if it can: the change is made in any case. */
  async #after(view: MembersView, left: Left): Promise<Listed[]> {
    try {
      await this.#node.store.readAdmin(left());
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    }
    return this.#memberList.list(view);
  }

  /** The id comes from the URLs and the second; from a later one if that id is used up. */
  #newId(peerUrls: readonly string[]): bigint {
    const { removed } = this.#node.replica.members.list();
    for (let second = Math.floor(Date.now() / 1000); ; second++) {
      const id = memberIdOf(peerUrls, String(second));
      if (!removed.includes(nodeIdOf(id))) return id;
    }
  }

  #reached(): NodeId[] {
    const { id, connected } = this.#node.replica.status();
    return [id, ...connected];
  }
}

function found(members: readonly Listed[], id: bigint): Listed {
  const member = members.find((one) => one.id === id);
  if (member === undefined) throw etcdError("memberNotFound");
  return member;
}

/** The URLs in order, and the address in the first, at which the group looks for the member. */
function placeOf(urls: readonly string[]): { peerUrls: string[]; address: string } {
  const peerUrls = urls.map((url) => url.trim()).sort();
  const addresses = peerUrls.map(addressOfPeerUrl);
  const [address] = addresses;
  if (address === undefined || addresses.includes(undefined)) throw etcdError("memberBadUrls");
  return { peerUrls, address };
}

function checkVacant(members: readonly Listed[], urls: readonly string[], address: string): void {
  const isThere = (member: Listed): boolean =>
    member.address === address || member.peerUrls.some((url) => urls.includes(url));
  if (members.some(isThere)) throw etcdError("peerUrlExists");
}
