import type { Mutant } from "../mutant.ts";
import { withUsers } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const calls = "packages/store/src/member/calls.ts";
const guard = "packages/store/src/state/guard.ts";
const rights = "packages/store/src/admin/rights.ts";
const steps = "packages/store/src/format/steps.ts";

/** A mutant in which `find` is left out, or becomes `replace`. */
function unchecked(name: string, file: string, why: string, find: string, replace = ""): Mutant {
  const patches = [{ file, find, replace }];
  return { id: `K40-${name}`, property: "LIN", ...withUsers, patches, why };
}

/** Each leaves out one check of what a caller may do. */
export const accessMutants: readonly Mutant[] = [
  unchecked(
    "range-in-a-transaction",
    guard,
    "A transaction reads any key.",
    'case "range":\n      need(rights, "read", operation);',
    'case "range":',
  ),
  unchecked(
    "any-key-written",
    guard,
    "A user changes any key.",
    'need(rights, "write", operation);',
  ),
  unchecked(
    "previous-value",
    guard,
    "Who may only write a key is told what it was.",
    'if (operation.previous === true) need(rights, "read", operation);',
  ),
  unchecked(
    "any-lease-attached",
    guard,
    "A user puts a key on a lease that has the keys of others.",
    'yield* guardLease(view, caller, "write", operation.lease ?? noLease, slicer);',
  ),
  unchecked(
    "comparisons",
    guard,
    "A comparison reveals a key that the user may not read.",
    'for (const comparison of operation.comparisons) need(rights, "read", comparison);',
  ),
  unchecked(
    "failure-branch",
    guard,
    "A transaction does anything if its comparisons fail.",
    "[...operation.success, ...operation.failure]",
    "operation.success",
  ),
  unchecked(
    "first-key-of-a-range",
    guard,
    "The right to its first key opens a whole range.",
    "< endOf(range)",
    '< ""',
  ),
  unchecked(
    "first-key-of-a-lease",
    guard,
    "The right to its first key opens a whole lease.",
    "key = attachedFrom(view, id, reachFrom(rights[right], key));",
    "key = void reachFrom(rights[right], key);",
  ),
  unchecked(
    "any-right-will-do",
    rights,
    "A permission to read lets a user write, and the reverse.",
    'may === right || may === "both"',
    "true",
  ),
  unchecked(
    "plain-command",
    applier,
    "Commands of format 1, which name no user, are applied.",
    'if (admin.access.isEnabled) code = "anonymous";',
    'if (false) code = "anonymous";',
  ),
  unchecked(
    "grant",
    steps,
    "Anybody is granted a lease.",
    "rights: { checkUser: checkCaller }",
    "rights: {}",
  ),
  unchecked(
    "everybody-is-root",
    steps,
    "Any user changes the rules, and compacts.",
    "checkUser: checkRoot",
    "checkUser: checkCaller",
  ),
  unchecked(
    "revoke",
    steps,
    "A user deletes the keys of others by revoking their lease.",
    'checkKeys: (view, caller, { id }, slicer) => guardLease(view, caller, "write", id, slicer),',
  ),
  unchecked(
    "write-without-its-caller",
    calls,
    "A write enters the log as the member's own.",
    "operation, caller: this.#caller }",
    "operation }",
  ),
  unchecked(
    "step-without-its-caller",
    calls,
    "Any other step enters the log as the member's own.",
    "{ caller: this.#caller, ...action }",
    "action",
  ),
  unchecked(
    "range-read",
    calls,
    "Anybody reads any range.",
    "this.#guardRead(view, request);\n    const { entries",
    "const { entries",
  ),
  unchecked(
    "transaction-read",
    calls,
    "A transaction that only reads is answered to anybody.",
    "await pace.runWithin(scope, guardOperation(view, caller, operation, pace));",
    ";",
  ),
  unchecked(
    "scan",
    calls,
    "Anybody scans any range.",
    "this.#guardRead(view, request);\n    for (let left",
    "for (let left",
  ),
  unchecked(
    "watch",
    calls,
    "Anybody begins a watch.",
    "this.#guardRead(await views.reach(0, scope), request);",
    "await views.reach(0, scope);",
  ),
  unchecked(
    "renewal",
    calls,
    "Anybody keeps the keys of others alive.",
    'await this.#guardLease(await views.fresh(scope.left), "write", id, scope);',
  ),
  unchecked(
    "lease-shown",
    calls,
    "Anybody looks at a lease.",
    "this.#guardCaller(view);\n    if (options.keys",
    "if (options.keys",
  ),
  unchecked(
    "keys-of-a-lease",
    calls,
    "A lease reveals keys that the user may not read.",
    'if (options.keys === true) await this.#guardLease(view, "read", id, scope);',
  ),
  unchecked(
    "no-leases-listed",
    calls,
    "Anybody learns that there are no leases.",
    "this.#guardCaller(view);\n    return pace",
    "return pace",
  ),
  unchecked(
    "leases-listed",
    calls,
    "A user lists the leases of others.",
    'if (caller !== undefined) yield* guardLease(view, caller, "read", key, pace);',
  ),
];
