import type { NodeId } from "@quorate/core";
import type { GroupUpdate } from "@quorate/runtime";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../parts/format.ts";
import { call } from "./calls/call.ts";
import { Dialog } from "./calls/dialog.tsx";
import { size } from "./calls/words.ts";
import { AddDialog, ChangeDialog } from "./change.tsx";
import { isWitnessIn } from "./scene.ts";
import { successorAmong } from "./successor.ts";

/** Something that an operator is about to do. */
export type Operation =
  | { readonly kind: "transfer" | "snapshot" | "add" }
  | { readonly kind: "remove" | "promote"; readonly id: NodeId };

interface GroupProps {
  readonly update: GroupUpdate;
  readonly leader: NodeId | undefined;
  readonly isForming: boolean;
  readonly onClose: () => void;
}

/** What becomes of a change in a group that forms itself. */
const undone = {
  remove:
    "While the instance runs, it joins again under another id. To remove it for good, stop it.",
  promote: "The leader keeps three or five voters, so it makes any further voter a learner again.",
};

/** The dialog for an operation. */
export function OperationDialog(props: GroupProps & { readonly operation: Operation }): VNode {
  const { operation, update, isForming, onClose } = props;
  switch (operation.kind) {
    case "transfer":
      return <TransferDialog {...props} />;
    case "snapshot":
      return <SnapshotDialog {...props} />;
    case "add":
      return <AddDialog findings={update.findings} onClose={onClose} />;
    default:
      return (
        <ChangeDialog wish={operation} findings={update.findings} onClose={onClose}>
          {isForming && (
            <p class="notice warning">
              <strong>The group will undo this.</strong> {undone[operation.kind]}
            </p>
          )}
          {!isForming && operation.kind === "remove" && (
            <p>
              The node stops, and its id can never be used again.
              {operation.id === update.reporter &&
                " It serves this page, which will get no more news."}
            </p>
          )}
        </ChangeDialog>
      );
  }
}

function TransferDialog({ update, leader, onClose }: GroupProps): VNode {
  const [to, setTo] = useState("");
  const others = update.members.filter(
    ({ id, role }) =>
      role === "voter" && !isWitnessIn(update, id) && (id !== leader || String(id) === to),
  );
  const run = async (signal: AbortSignal): Promise<string> => {
    // The request names the successor, so that a repetition does not move the leadership again.
    const successor = to === "" ? successorAmong(others) : Number(to);
    setTo(String(successor));
    const answer = await call<{ leader: NodeId }>("v1/leader", signal, { to: successor });
    return `Node ${answer.leader} leads now.`;
  };
  return (
    <Dialog title="Hand leadership over" action="Hand over" run={run} onClose={onClose}>
      <p>Writes wait until the new leader is elected.</p>
      <label class="field">
        New leader
        <select value={to} onChange={(event) => setTo(event.currentTarget.value)}>
          <option value="">The most up-to-date voter</option>
          {others.map(({ id, silence }) => (
            <option key={id} value={id} disabled={silence?.kind === "down"}>
              Node {id}
            </option>
          ))}
        </select>
      </label>
    </Dialog>
  );
}

function SnapshotDialog({ update: { reporter }, onClose }: GroupProps): VNode {
  const run = async (signal: AbortSignal): Promise<string> => {
    const body = { timeoutMs: 60_000 };
    const taken = await call<{ index: number; bytes: number }>("v1/snapshot", signal, body);
    const end = formatCount(taken.index);
    return `Node ${reporter} has a snapshot up to entry ${end}, of ${size(taken.bytes)}.`;
  };
  return (
    <Dialog
      title={`Take a snapshot on node ${reporter}`}
      action="Take it"
      run={run}
      onClose={onClose}
    >
      <p>
        Only node {reporter}, which serves this page, takes one. It includes every write that has
        been acknowledged. For a snapshot on another node, open that node's page.
      </p>
    </Dialog>
  );
}
