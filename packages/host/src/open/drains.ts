import { expected, membersOf, type NodeId, RaftError } from "@quorate/core";
import type { Scope } from "@quorate/runtime";
import { type Requests, unknownKindWords } from "../api/ports.ts";
import { type CallDeps, catchUp, newCall, submit } from "../catalog/call.ts";
import { malformed } from "../catalog/fields.ts";
import { decodeChanges, encodeChanges } from "../catalog/format.ts";
import { groupsInUse } from "../catalog/retirement.ts";
import { type Drain, nameOf, stayingOf } from "../catalog/state.ts";
import { waitTimeouts } from "../copies/copies.ts";
import { groupsNamed } from "../observe/words.ts";
import { Semaphore } from "../placement/semaphore.ts";

/** What marking a host works with. */
export type DrainsDeps = CallDeps & { readonly links: Requests };

/**
 * Marks hosts as drained, if the others have room for the copies. The catalog's leader decides that, for one
 * host at a time, so two drains never count on the same room.
 *
 * The catalog's state machine cannot decide it. Hosts of 0.10.0 apply every mark, and stop at a kind of change
 * that they do not know, even in an old log after a rollback.
 */
export class Drains {
  readonly #deps: DrainsDeps;
  readonly #turns = new Semaphore(1);

  constructor(deps: DrainsDeps) {
    this.#deps = deps;
    deps.links.serve("drain", async (_, request, timeoutMs) => {
      const call = newCall(deps, { timeoutMs });
      await this.#turns.take(() => this.#decide(call, request));
      return new Uint8Array(0);
    });
  }

  /** Resolves once this host knows of the mark. Rejects with `invalid_change` if the others have no room. */
  async mark(call: Scope, host: NodeId, drain: Drain): Promise<void> {
    const { catalog, links, electionMs } = this.#deps;
    const change = { kind: "drain", host, drain } as const;
    while (this.#needsMark(host, drain)) {
      const { leader } = catalog.replica.status();
      const timeoutMs = Math.min(call.leftMs, waitTimeouts * electionMs);
      const { mayHaveApplied } = call;
      call.checkOpen();
      call.mayHaveApplied = true;
      const asking = links.ask(leader, "drain", encodeChanges([change]), timeoutMs).catch(expected);
      const answer = await call.wait("the leader of the catalog", asking);
      if (!(answer instanceof RaftError)) return catchUp(call, this.#deps);
      // A leader of 0.10.0 decides nothing, so the check on this host has to do.
      if (answer.reason.includes(unknownKindWords)) return submit(call, catalog, change);
      if (answer.outcome === "not-applied") call.mayHaveApplied = mayHaveApplied;
      if (answer.code === "invalid_change") throw answer;
      await call.pause(`the leader of the catalog: ${answer.reason}`, electionMs / 10);
      await catchUp(call, this.#deps);
    }
  }

  async #decide(call: Scope, request: Uint8Array): Promise<void> {
    const { replica } = this.#deps.catalog;
    const [change] = decodeChanges(request);
    if (change?.kind !== "drain" || change.drain === undefined) {
      throw malformed("no host is marked");
    }
    const ifTerm = replica.status().term;
    // Unlike a read, an empty command also waits for a mark whose call has timed out before it was committed.
    await replica.propose(encodeChanges([]), { ifTerm, ...call.leftToWrite() });
    if (!this.#needsMark(change.host, change.drain)) return;
    await replica.propose(encodeChanges([change]), { ifTerm, ...call.leftToWrite() });
  }

  /** Whether host `id` has yet to get the mark `drain`. Throws `invalid_change` if it must not. */
  #needsMark(id: NodeId, drain: Drain): boolean {
    const { state, replica } = this.#deps.catalog;
    const hosts = membersOf(replica.members.list().confState);
    const others = hosts.filter((host) => host !== id && !state.drains.has(host));
    const before = state.drains.get(id);
    if (others.length === 0) throw noOther(`host ${id} is the last that takes copies`);
    // This includes a group that has no copy on that host, but needs it for the copy of an earlier drain.
    const unplaceable = groupsInUse(state).filter((one) => stayingOf(one).length > others.length);
    if (drain === "drained" && before === undefined && unplaceable.length > 0) {
      throw noOther(`no other host can take the copy of ${groupsNamed(unplaceable.map(nameOf))}`);
    }
    return before !== drain && before !== "leaving";
  }
}

function noOther(why: string): RaftError {
  return new RaftError("invalid_change", `${why}: add a host first`);
}
