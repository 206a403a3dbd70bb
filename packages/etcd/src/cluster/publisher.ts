import { type NodeId, RaftError } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import { passive, Scope } from "@quorate/runtime";
import type { EtcdNode } from "../api/node.ts";
import type { EtcdMemberOptions } from "../api/options.ts";
import {
  deleteAttributes,
  type NoteChange,
  raftAttributesOf,
  setAttributes,
  setRaftAttributes,
} from "./attributes.ts";
import { type MemberList, nameOfNode } from "./member-list.ts";

/** How long to wait before the next attempt, in milliseconds. */
const retryMs = 200;
/** How long a new voter may take to catch up in one attempt, in milliseconds. */
const catchUpMs = 120_000;

/**
 * Keeps the notes about members: tells the others who this one is, takes the vote that it was promised, and
 * forgets those that were removed.
 */
export class MemberPublisher {
  readonly #node: Pick<EtcdNode, "store" | "replica" | "cachedStatus">;
  readonly #memberList: MemberList;
  readonly #closing = new AbortController();
  readonly #unsubscribe: () => void;
  #isSweeping = false;
  /** What was published, and under which id: an instance gets another when it joins anew. */
  #published: { readonly id: NodeId; readonly again: () => Promise<boolean> } | undefined;

  constructor(node: Pick<EtcdNode, "store" | "replica" | "cachedStatus">, memberList: MemberList) {
    this.#node = node;
    this.#memberList = memberList;
    this.#unsubscribe = node.replica.subscribe(
      passive(({ kind }) => {
        if (kind !== "members-changed" && kind !== "leader-changed") return;
        void this.#sweep();
        if (this.#published?.id !== node.replica.id) void this.#published?.again();
      }),
    );
  }

  /** Tries until the group knows this member, which serves at `urls`. False if it was closed before that. */
  publish(member: EtcdMemberOptions, urls: readonly string[]): Promise<boolean> {
    const { store, replica } = this.#node;
    this.#published = { id: replica.id, again: () => this.publish(member, urls) };
    return this.#persist(async () => {
      const admin = await store.readAdmin({ signal: this.#closing.signal });
      const { members } = replica.members.list();
      const changes = members.flatMap(({ id }): NoteChange[] => {
        const raftAttributes =
          raftAttributesOf(admin, id) === undefined ? this.#memberList.founders.get(id) : undefined;
        return raftAttributes === undefined
          ? []
          : [{ ...setRaftAttributes(id, raftAttributes), ifAbsent: true }];
      });
      const address = members.find(({ id }) => id === replica.id)?.address ?? "";
      const { name = nameOfNode(replica.id), clientUrls = reachable(urls, address) } = member;
      const attributes = setAttributes(replica.id, { name, clientUrls });
      await this.#takeVote();
      await this.#note(
        admin.notes.get(attributes.name) === attributes.text ? changes : [...changes, attributes],
      );
    });
  }

  close(): void {
    this.#closing.abort();
    this.#unsubscribe();
  }

  async #takeVote(): Promise<void> {
    const { replica } = this.#node;
    if (this.#memberList.raftAttributesOf(replica.id)?.isVoteDue !== true) return;
    const { signal } = this.#closing;
    await replica.members.promote(replica.id, { signal, timeoutMs: catchUpMs });
    // Once only: whoever demotes this member later means it.
    const raftAttributes = this.#memberList.raftAttributesOf(replica.id);
    await this.#note([
      setRaftAttributes(replica.id, raftAttributes && { ...raftAttributes, isVoteDue: false }),
    ]);
  }

  async #sweep(): Promise<void> {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    const { store, replica, cachedStatus } = this.#node;
    // Not from within the event of the replica.
    await Promise.resolve();
    await this.#persist(async () => {
      if (cachedStatus.leader !== replica.id) return;
      await this.#note(deleteAttributes(store.admin, replica.members.list().removed));
    });
    this.#isSweeping = false;
  }

  /** Makes the changes, and waits until they are applied here. */
  async #note(changes: readonly NoteChange[]): Promise<void> {
    if (changes.length === 0) return;
    const { store } = this.#node;
    const { signal } = this.#closing;
    await Promise.all(changes.map((change) => store.administer(change, { signal })));
    await store.readAdmin({ signal });
  }

  async #persist(work: () => Promise<void>): Promise<boolean> {
    const { signal } = this.#closing;
    const scope = new Scope(new NodeClock(), signal);
    while (scope.isRunning) {
      try {
        await work();
        return true;
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        if (error.code === "closed" || error.code === "removed") return false;
      }
      await scope.sleep(retryMs);
    }
    return false;
  }
}

/** Nobody can connect to "all addresses": such a URL gets the host at which peers reach this member. */
function reachable(urls: readonly string[], peerAddress: string): string[] {
  const host = peerAddress.replace(/:\d+$/, "") || "localhost";
  return urls.map((url) => url.replace(/\/\/(0\.0\.0\.0|\[[0:]+\]):/, () => `//${host}:`));
}
