import type { NodeId } from "@quorate/core";
import type { GroupUpdate, MemberUpdate, ReplicaStatus } from "@quorate/runtime";
import type { VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { ShownNaming } from "../parts/naming.ts";
import { formatCount } from "../parts/format.ts";
import { servedBy } from "../parts/served.ts";
import { sentence, size } from "./calls/words.ts";
import { stateTones } from "./forming-cards.tsx";
import { type Operation, OperationDialog } from "./operations.tsx";
import { isWitnessIn } from "./scene.ts";
import type { Verdict } from "./verdict.ts";

interface MembersProps {
  readonly update: GroupUpdate;
  readonly verdict: Verdict;
  readonly selected: NodeId | undefined;
  readonly mayWrite: boolean;
}

const columns = ["State", "Role", "Address", "Version", "Priority", "Snapshot", "Connected to"];

const formingColumns = [
  "State",
  "Role",
  "Instance",
  "Zone",
  "Host",
  "Address",
  "Version",
  "Snapshot",
];

const howToAdd = "Instances join and leave by themselves: to add one, start it like the others.";

/** The table of members, with all that can be done to the group. */
export function Members({ update, verdict, selected, mayWrite }: MembersProps): VNode {
  const [operation, setOperation] = useState<Operation | undefined>(undefined);
  const { forming } = verdict;
  const { title } = useContext(ShownNaming);
  const button = (label: string, next: Operation): VNode => (
    <button
      type="button"
      class="small"
      aria-label={"id" in next ? `${label} node ${next.id}…` : undefined}
      onClick={() => setOperation(next)}
    >
      {label}…
    </button>
  );
  const row = (member: MemberUpdate): VNode => {
    const { id, role } = member;
    return (
      <tr key={id} aria-current={id === selected}>
        <Cells member={member} verdict={verdict} isWitness={isWitnessIn(update, id)} />
        {mayWrite && (
          <td class="changes">
            {role === "learner" && button("Promote", { kind: "promote", id })}{" "}
            {role !== "none" && button("Remove", { kind: "remove", id })}
          </td>
        )}
      </tr>
    );
  };
  return (
    <section class="card">
      <div class="row titled">
        <h2>Members</h2>
        {mayWrite && (
          <>
            {button("Hand leadership over", { kind: "transfer" })}
            {/* Behind an application's load balancer, any node might take it. */}
            {servedBy() === "node" && button("Take a snapshot", { kind: "snapshot" })}
            {!forming && button("Add a member", { kind: "add" })}
          </>
        )}
      </div>
      {forming && <p class="muted">{howToAdd}</p>}
      <div
        class={forming ? "members many" : "members"}
        role="group"
        aria-label="Members"
        tabIndex={0}
      >
        <table>
          <thead>
            <Head names={[title, ...(forming ? formingColumns : columns)]} mayWrite={mayWrite} />
          </thead>
          <tbody>{update.members.map(row)}</tbody>
        </table>
      </div>
      {operation && (
        <OperationDialog
          operation={operation}
          update={update}
          leader={verdict.leader}
          isForming={forming !== undefined}
          onClose={() => setOperation(undefined)}
        />
      )}
    </section>
  );
}

function Head(props: { readonly names: readonly string[]; readonly mayWrite: boolean }): VNode {
  const { names, mayWrite } = props;
  return (
    <tr>
      {names.map((name) => (
        <th scope="col">{name}</th>
      ))}
      {mayWrite && (
        <th scope="col">
          <span class="spoken">Changes</span>
        </th>
      )}
    </tr>
  );
}

interface CellsProps {
  readonly member: MemberUpdate;
  readonly verdict: Verdict;
  readonly isWitness: boolean;
}

function Cells({ member, verdict, isWitness }: CellsProps): VNode {
  const { id, role, address, version, priority, status, silence } = member;
  const { numberOf } = useContext(ShownNaming);
  const isLagging = verdict.lags.has(id);
  // Undefined in a group of fixed members.
  const instance = verdict.forming?.instances.get(id);
  const state = silence && instance?.state === "silent" ? undefined : instance?.state;
  const present = silence ? undefined : status;
  return (
    <>
      <th scope="row">{numberOf(id)}</th>
      <td>
        {silence && (
          <span class={`badge ${silence.kind === "down" ? "error" : "muted"}`}>{silence.kind}</span>
        )}
        {present && `${present.role}, term ${present.term}`}{" "}
        {present && present.state !== "running" && <span class="badge error">{present.state}</span>}{" "}
        {isLagging && silence?.kind !== "down" && <span class="badge warning">lags</span>}{" "}
        {state && <span class={`badge ${stateTones[state]}`}>{state}</span>}
        {silence && <small class="muted">{silence.reason}</small>}
        {instance?.waitsFor && <small class="muted">{sentence(instance.waitsFor)}</small>}
      </td>
      <td>
        {role === "none" ? "not a member" : role}
        {isWitness && " (witness)"}
      </td>
      {instance &&
        [instance.name ?? "", instance.zone, instance.host].map((place) => (
          <td>
            <bdi class="place" title={place}>
              {place || "–"}
            </bdi>
          </td>
        ))}
      <td>
        <code>{address || "–"}</code>
      </td>
      <td>{version || "–"}</td>
      {!instance && <td>{priority}</td>}
      <td>
        {status === undefined
          ? "–"
          : status.snapshotIndex
            ? `at ${formatCount(status.snapshotIndex)}`
            : "none"}
        {present && underWay(present, numberOf).map((text) => <small>{text}</small>)}
      </td>
      {!instance && (
        <td>{present ? present.connected.map(numberOf).join(", ") || "nobody" : "–"}</td>
      )}
    </>
  );
}

function underWay(
  { snapshots: { sending, receiving } }: ReplicaStatus,
  numberOf: (id: NodeId) => number,
): string[] {
  const part = (done: number, all: number): string =>
    size(done) + (all > 0 ? ` of ${size(all)}` : "");
  const texts = sending.map(
    (one) => `sending to ${numberOf(one.peer)}: ${part(one.ackedBytes, one.bytes)}`,
  );
  if (receiving === undefined) return texts;
  return [
    ...texts,
    `receiving from ${numberOf(receiving.from)}: ${part(receiving.receivedBytes, receiving.bytes)}`,
  ];
}
