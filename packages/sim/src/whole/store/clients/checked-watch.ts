import { RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  AccessError,
  type Caller,
  CompactedError,
  type RawWatch,
  type Revision,
  type StoreMember,
  type WatchBatch,
  type WatchRequest,
} from "@quorate/store";
import { checkAccess, type Demand } from "../checkers/access.ts";
import { WatchChecker } from "../checkers/watches.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import type { CallPath } from "./connection.ts";

/** Where a watch is, and whose. */
interface Watching {
  readonly connection: CallPath;
  readonly member: StoreMember;
  readonly caller: Caller | undefined;
}

/** Calls `begin`, and puts the checkers of I19 and I24 behind that and all that its watch does. */
export async function checkedWatch(
  reference: ReferenceStore,
  watching: Watching,
  request: WatchRequest,
  options: CallOptions,
  begin: () => Promise<RawWatch>,
): Promise<RawWatch> {
  const { connection, member, caller } = watching;
  const applied = reference.placeOf(member.machine.appliedIndex);
  let checker: WatchChecker | undefined;
  const watch = await connection.call({
    what: { watch: request },
    options,
    make: begin,
    check: (told, called) => {
      // One that names its revision begins as a local read does, but old rules must not refuse it.
      const isLocal = request.from !== undefined && !(told instanceof AccessError);
      const states = reference.statesSince(isLocal ? applied : called.place);
      checkAccess(states, demandOf(request, caller), told);
      const after = (revision: Revision): WatchChecker =>
        new WatchChecker(reference, called, request, revision);
      if (told instanceof CompactedError) {
        after((request.from ?? 0) - 1).compacted(told.compactedRevision);
      } else if (!(told instanceof RaftError)) checker = after(told.revision);
    },
  });
  // An instance may have joined another group during the call, which was then not checked.
  return checker === undefined ? watch : followed(reference, watching, request, watch, checker);
}

function followed(
  reference: ReferenceStore,
  { connection, member, caller }: Watching,
  request: WatchRequest,
  watch: RawWatch,
  checker: WatchChecker,
): RawWatch {
  // A new password does not end a watch.
  const demand = demandOf(request, caller && { user: caller.user, since: 0 });
  /** The rules that count are no older than any that the member had applied, nor than the last change. */
  const checkRights = (applied: number, told: WatchBatch | RaftError): void => {
    const last = told instanceof RaftError ? 0 : told.changes.at(-1)?.entry.modRevision;
    if (last === undefined || told instanceof CompactedError) return;
    const states = reference.statesSince(applied).filter(({ revision }) => revision >= last);
    checkAccess(states, demand, told);
  };
  return {
    get revision() {
      const { revision } = watch;
      connection.afterAnswers(() => checker.progressed(revision));
      return revision;
    },
    next: () => {
      const { revision } = member.status();
      const applied = reference.placeOf(member.machine.appliedIndex);
      return connection.call({
        what: { next: request },
        options: { timeoutMs: Infinity },
        make: () => watch.next(),
        check: (told) => {
          if (told === undefined) return;
          if (told instanceof CompactedError) checker.compacted(told.compactedRevision);
          else if (!(told instanceof RaftError)) checker.reported(told, revision);
          checkRights(applied, told);
        },
      });
    },
    close: () => watch.close(),
  };
}

function demandOf(request: WatchRequest, caller: Caller | undefined): Demand {
  return { what: { watch: request }, caller, need: (rights) => rights.needKeys("read", request) };
}
