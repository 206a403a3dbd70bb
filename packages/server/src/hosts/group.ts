import { ApiError } from "@quorate/client";
import { networkScope } from "@quorate/client/internal";
import { type NodeId, none, punctuated, RaftError, shown } from "@quorate/core";
import { findingForHosts, type Host } from "@quorate/host";
import { NodeClock } from "@quorate/node";
import { aboutHosts, allEnded, type GroupUpdate, type MemberSilence } from "@quorate/runtime";
import { Cursors, viewOf } from "../overview/group-view.ts";
import { Source } from "../overview/source.ts";
import { times } from "./poller.ts";

/** Gathers the reports of the copies of one group for one viewer. None of them need be on this host. */
export class GroupPoller {
  readonly #host: Host;
  readonly #name: string;
  readonly #clock = new NodeClock();
  readonly #cursors = new Cursors();
  #sources: readonly Source[] = [];
  /** Why the last question to a copy was refused. */
  readonly #refusals = new WeakMap<Source, string>();

  constructor(host: Host, name: string) {
    this.#host = host;
    this.#name = name;
  }

  /** Rejects with `not_found` unless the group exists. */
  async update(): Promise<GroupUpdate> {
    const { id, inspector } = this.#host;
    const copies = inspector.copiesOf(this.#name);
    if (copies === undefined) {
      throw new ApiError("not_found", `host ${id} knows no group ${shown(this.#name)}`);
    }
    const hosts = new Map<Source, NodeId>();
    for (const copy of copies) {
      const known = this.#sources.find((source) => source.id === copy.id);
      hosts.set(known ?? new Source(copy.id, this.#clock), copy.host);
    }
    this.#sources = [...hosts.keys()];
    const asked = Array.from(hosts, ([source, host]) => this.#ask(source, host));
    await networkScope().within(times.graceMs, allEnded(asked));
    const reporter = { id, clusterId: this.#name };
    const view = viewOf(reporter, this.#sources, Date.now(), (source) =>
      this.#silenceOf(source, hosts.get(source) ?? none),
    );
    // The page finds the members of a finding by their ids, so only its texts name hosts.
    const findings = view.findings.map(findingForHosts);
    // The hosts choose its members and its leader.
    const update = this.#cursors.updateOf({ ...view, findings }, false);
    const members = update.members.map((member) => {
      const events = member.events.map((event) => ({ ...event, text: aboutHosts(event.text) }));
      return { ...member, events };
    });
    return { ...update, members };
  }

  #ask(source: Source, host: NodeId): Promise<void> {
    return source.ask(async (_, question, timeoutMs) => {
      try {
        const group = this.#name;
        const answer = await this.#host.inspector.ask(host, { ...question, group }, timeoutMs);
        this.#refusals.delete(source);
        return answer;
      } catch (error) {
        if (error instanceof RaftError) this.#refusals.set(source, error.reason);
        throw error;
      }
    });
  }

  #silenceOf(source: Source, host: NodeId): MemberSilence | undefined {
    if (source.present !== undefined) return undefined;
    const { id, hosts } = this.#host.status();
    if (!hosts.some((one) => one.id === host && one.isAlive)) {
      return { kind: "down", reason: `Host ${id} does not hear from host ${host}.` };
    }
    const why = this.#refusals.get(source) ?? "it has not answered yet";
    return {
      kind: "unseen",
      reason: `Host ${host} is up, but gives no report: ${punctuated(why)}`,
    };
  }
}
