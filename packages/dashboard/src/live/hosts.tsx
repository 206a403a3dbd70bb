import { none } from "@quorate/core";
import type { HostsUpdate, HostUpdate } from "@quorate/host";
import type { VNode } from "preact";
import { formatCount } from "../parts/format.ts";
import { counted, size, timeOfDay } from "./calls/words.ts";
import { HostGroups } from "./host-groups.tsx";
import { Findings } from "./details.tsx";
import { marks } from "./verdict.ts";

interface HostsProps {
  readonly update: HostsUpdate;
  readonly isOld: boolean;
}

/** All hosts and all their groups, the most urgent first. */
export function Hosts({ update, isOld }: HostsProps): VNode {
  return (
    <div class={isOld ? "stack old" : "stack"}>
      <Headline update={update} isOld={isOld} />
      {update.findings.length > 0 && <Findings findings={update.findings} />}
      <HostTable hosts={update.hosts} />
      <HostGroups groups={update.groups} />
    </div>
  );
}

function Headline({ update, isOld }: HostsProps): VNode {
  const { hosts, groups, findings } = update;
  const down = hosts.filter(({ isAlive }) => !isAlive).map(({ id }) => id);
  const leaderlessCount = groups.filter(({ leader }) => leader === none).length;
  const movingCount = groups.filter(({ isMoving }) => isMoving).length;
  const has = (level: string): boolean =>
    findings.some(({ severity }) => severity === level) ||
    groups.some(({ tone }) => tone === level);
  const isOutside = !hosts.some(({ id }) => id === update.reporter);
  const tone = has("error") ? "error" : has("warning") || isOutside ? "warning" : "good";
  return (
    <section class={`card verdict is-${isOld ? "old" : tone}`} aria-label="Verdict">
      <span class="sign" aria-hidden="true">
        {isOld ? "?" : marks[tone]}
      </span>
      <h2 aria-live="polite">
        {isOld && <span>At {timeOfDay(update.atMs)}: </span>}
        {down.length > 0 && (
          <strong>
            {down.length === 1 ? `Host ${down.join()} is` : `Hosts ${down.join(", ")} are`}{" "}
            down.{" "}
          </strong>
        )}
        {leaderlessCount > 0 && (
          <strong>{counted(leaderlessCount, "group has", "groups have")} no leader. </strong>
        )}
        {isOutside ? (
          <strong>
            Host {update.reporter} waits to be added, so it cannot tell how the cluster is doing.
          </strong>
        ) : (
          <span>
            {counted(groups.length, "group")} on {counted(hosts.length, "host")}
            {leaderlessCount === 0 && groups.length > 1 && ", each with a leader"}.
            {movingCount > 0 && ` ${formatCount(movingCount)} moving.`}
          </span>
        )}
      </h2>
      <p class="row muted origin">
        <span>
          Cluster <bdi>{update.clusterId}</bdi>, seen from host {update.reporter}
        </span>
      </p>
    </section>
  );
}

/** The figures of a host: each with its heading, and how it is written. */
const measures: readonly (readonly [
  string,
  (host: HostUpdate) => number | undefined,
  (value: number) => string,
])[] = [
  ["Copies", ({ copies }) => copies, formatCount],
  ["Leaders", ({ leaders }) => leaders, formatCount],
  ["Entries per second", ({ figures }) => figures?.rate, formatCount],
  ["States and logs in memory", ({ figures }) => figures?.memoryBytes, size],
  ["Logs on disk", ({ figures }) => figures?.logBytes, size],
];

function HostTable({ hosts }: { readonly hosts: readonly HostUpdate[] }): VNode {
  const most = measures.map(([, read]) => Math.max(1, ...hosts.map((host) => read(host) ?? 0)));
  const row = (host: HostUpdate): VNode => (
    <tr key={host.id} data-host={host.id}>
      <th scope="row">{host.id}</th>
      <td>
        <HostState host={host} />
      </td>
      <td>
        <code>{host.address || "–"}</code>
      </td>
      {measures.map(([, read, write], at) => {
        const value = read(host);
        return (
          <td class="share" style={{ "--share": (value ?? 0) / (most[at] ?? 1) }}>
            {value === undefined ? "–" : write(value)}
          </td>
        );
      })}
    </tr>
  );
  return (
    <section class="card">
      <h2>Hosts</h2>
      <div class="members many" role="group" aria-label="Hosts" tabIndex={0}>
        <table>
          <thead>
            <tr>
              {["Host", "State", "Address", ...measures.map(([name]) => name)].map((name) => (
                <th scope="col">{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>{hosts.map(row)}</tbody>
        </table>
      </div>
    </section>
  );
}

function HostState({ host }: { readonly host: HostUpdate }): VNode {
  const { isAlive, isDrained, figures, copies, moves } = host;
  const [tone, word] = !isAlive
    ? ["error", "down"]
    : figures
      ? ["good", "up"]
      : ["muted", "unseen"];
  return (
    <>
      <span class={`badge ${tone}`}>{word}</span>{" "}
      {isDrained && <span class="badge muted">{copies > 0 ? "draining" : "drained"}</span>}{" "}
      {moves > 0 && <span class="badge busy">{counted(moves, "move")}</span>}
    </>
  );
}
