import type { LogIndex, MemberChange, NodeId } from "@quorate/core";
import type { Finding, PlannedStep } from "@quorate/runtime";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { call, CallError, callErrorOf } from "./calls/call.ts";
import { Dialog } from "./calls/dialog.tsx";
import { counted, sentence } from "./calls/words.ts";
import { visibleText } from "./keys/escapes.ts";

/** A change of members, as `POST /v1/members` takes it. */
interface MemberChangeBody {
  readonly kind: "add" | "remove" | "promote";
  readonly id: NodeId;
  readonly address?: string;
  readonly as?: string;
  readonly priority?: number;
}

/** The answer to a dry run. */
interface Plan {
  readonly index: LogIndex;
  readonly steps: readonly Step[];
}

interface Step extends Pick<PlannedStep, "catchUp" | "confState" | "faultsTolerated" | "warnings"> {
  readonly changes: readonly MemberChange[];
  readonly joint: object | null;
}

/** How long a change may take, in milliseconds: a new member must first catch up. */
const timeoutMs = 120_000;

const verbs = {
  add: ["Add", "added"],
  remove: ["Remove", "removed"],
  promote: ["Promote", "promoted"],
} as const;

interface ChangeProps {
  readonly wish: MemberChangeBody;
  /** The group's present findings, some of which say what a change waits for. */
  readonly findings: readonly Finding[];
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Shows the dry run of a change, and then makes it, provided that the members are still the same. */
export function ChangeDialog({ wish, findings, onClose, children }: ChangeProps): VNode {
  const [planned, setPlanned] = useState<{ wish: MemberChangeBody; plan: Plan } | undefined>(
    undefined,
  );
  const plan = planned?.wish === wish ? planned.plan : undefined;
  const [verb, done] = verbs[wish.kind];
  const action = `${verb} node ${wish.id}`;
  const run = async (signal: AbortSignal): Promise<string | undefined> => {
    const dryRun = (): Promise<Plan> => call("v1/members", signal, { ...wish, dryRun: true });
    if (plan === undefined) {
      setPlanned({ wish, plan: await dryRun() });
      return undefined;
    }
    try {
      await call("v1/members", signal, { ...wish, ifIndex: plan.index, timeoutMs }).catch(
        async (error: unknown) => {
          // A repeated request finds the members changed by the first one.
          const isChanged = callErrorOf(error).code === "configuration_changed";
          const left = isChanged ? await dryRun().catch(() => undefined) : undefined;
          if (left?.steps.length !== 0) throw error;
        },
      );
      return `Node ${wish.id} was ${done}.`;
    } catch (error) {
      if (!signal.aborted) throw error;
      const message =
        `you have only stopped waiting. If the group has begun to ${wish.kind} node ${wish.id}, that step ` +
        "is still pending, and takes effect as soon as a majority has stored it";
      throw new CallError({ code: "aborted", message, outcome: "unknown" });
    } finally {
      // Whatever came of it, the plan is of the past: another try begins with another dry run.
      setPlanned(undefined);
    }
  };
  return (
    <Dialog
      title={wish.kind === "add" ? "Add a member" : action}
      action={plan ? action : "Show the steps"}
      isDangerous={plan !== undefined && wish.kind === "remove"}
      runsAtOnce={wish.kind !== "add"}
      run={run}
      waitReasons={findings
        .filter(
          ({ code, severity, peers }) =>
            code === "change_under_way" || severity === "error" || peers?.includes(wish.id),
        )
        .map(({ message }) => visibleText(message))}
      onClose={onClose}
    >
      {children}
      <div aria-live="polite">{plan && <Steps steps={plan.steps} />}</div>
    </Dialog>
  );
}

const changeTexts = {
  "add-voter": "becomes a voter",
  "add-learner": "becomes a learner",
  remove: "is removed",
};

function Steps({ steps }: { readonly steps: readonly Step[] }): VNode {
  if (steps.length === 0) return <p class="plan">The members are already as you wish.</p>;
  return (
    <div class="plan">
      <h3>Dry run: nothing has changed yet</h3>
      <ol>
        {steps.map(({ catchUp, changes, joint, confState, faultsTolerated, warnings }) => (
          <li>
            {catchUp.map((id) => `Node ${id} catches up. `)}
            {changes.map(({ id, kind }) => `Node ${id} ${changeTexts[kind]}. `)}
            {joint && "This takes a joint configuration. "}
            <p class="muted">
              Voters then: {confState.voters.join(", ")}. The group tolerates{" "}
              {counted(faultsTolerated, "failure")}.
            </p>
            {warnings.map(({ message }) => (
              <p>
                <span class="badge warning">warning</span> {sentence(message)}
              </p>
            ))}
          </li>
        ))}
      </ol>
    </div>
  );
}

/** Asks who the new member is, and goes on as for any change. */
export function AddDialog(props: Pick<ChangeProps, "findings" | "onClose">): VNode {
  const [wish, setWish] = useState<MemberChangeBody>({ kind: "add", id: 0, as: "voter" });
  const onInput =
    (change: (text: string) => Partial<MemberChangeBody>) =>
    (event: { currentTarget: { value: string } }) =>
      setWish({ ...wish, ...change(event.currentTarget.value) });
  return (
    <ChangeDialog wish={wish} {...props}>
      <p>
        Start the node first, with <code>--join</code> or <code>join: true</code>, and an id that
        the group has never used.
      </p>
      <div class="fields">
        <label class="field">
          Id
          <input type="number" min="1" required onInput={onInput((id) => ({ id: Number(id) }))} />
        </label>
        <label class="field">
          Address for peers
          <input
            required
            pattern="\s*\S+\s*"
            title="HOST:PORT"
            placeholder="10.0.0.4:7001"
            spellcheck={false}
            onInput={onInput((address) => ({ address: address.trim() }))}
          />
        </label>
        <label class="field">
          Priority
          <input
            type="number"
            min="0"
            max="1000"
            placeholder="0"
            onInput={onInput((priority) => ({ priority: Number(priority) }))}
          />
        </label>
        <label class="field">
          Role
          <select onChange={onInput((as) => ({ as }))}>
            <option>voter</option>
            <option>learner</option>
          </select>
        </label>
      </div>
    </ChangeDialog>
  );
}
