import { reachFrom, type Rights, rightsOf } from "../admin/rights.ts";
import { AccessError } from "../model/access-error.ts";
import type { AccessRules, Caller } from "../model/admin.ts";
import { endOf, endOfKeys, type KeyRange, type LeaseId, noLease } from "../model/keys.ts";
import type { Operation } from "../model/operations.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import type { View } from "./view.ts";

/** Whether `guardRead` would let the caller read `range`. */
export function mayRead(rules: AccessRules, caller: Caller, range: KeyRange): boolean {
  try {
    guardRead(rules, caller, range);
    return true;
  } catch (error) {
    if (error instanceof AccessError) return false;
    throw error;
  }
}

// The functions below throw an `AccessError` unless the rules let the caller do it (I24).

/** Checks a read or a watch of `range`. */
export function guardRead(rules: AccessRules, caller: Caller, range: KeyRange): void {
  const rights = rightsOf(rules, caller);
  if (rights !== undefined) need(rights, "read", range);
}

/** Checks `operation` with all its branches, whichever would run. */
export function* guardOperation(
  view: View,
  caller: Caller,
  operation: Operation,
  slicer: TimeSlicer,
): Work {
  const rights = rightsOf(view.admin.access, caller);
  if (rights === undefined) return;
  switch (operation.kind) {
    case "range":
      need(rights, "read", operation);
      break;
    case "put":
    case "delete":
      need(rights, "write", operation);
      if (operation.previous === true) need(rights, "read", operation);
      if (operation.kind === "delete" || (operation.lease ?? noLease) === noLease) break;
      yield* guardLease(view, caller, "write", operation.lease ?? noLease, slicer);
      break;
    case "transaction":
      for (const comparison of operation.comparisons) need(rights, "read", comparison);
      for (const inner of [...operation.success, ...operation.failure]) {
        yield* guardOperation(view, caller, inner, slicer);
      }
      break;
  }
}

/** Checks all keys that have the lease `id`. Of those in one permitted span, it looks only at the first. */
export function* guardLease(
  view: View,
  caller: Caller,
  right: keyof Rights,
  id: LeaseId,
  slicer: TimeSlicer,
): Work {
  const rights = rightsOf(view.admin.access, caller);
  if (rights === undefined) return;
  for (let key = attachedFrom(view, id, ""); key !== undefined;) {
    key = attachedFrom(view, id, reachFrom(rights[right], key));
    if (slicer.spend(4)) yield;
  }
}

function attachedFrom(view: View, id: LeaseId, key: string): string | undefined {
  const implicit = view.implicit.get(id);
  if (implicit !== undefined) return implicit.key >= key ? implicit.key : undefined;
  for (const [first] of view.attachments.walk({ from: id + key, to: id + endOfKeys })) {
    if (first !== undefined) return first.key.slice(id.length);
  }
  return undefined;
}

function need(rights: Rights, right: keyof Rights, range: KeyRange): void {
  if (reachFrom(rights[right], range.key) < endOf(range)) throw new AccessError("denied");
}
