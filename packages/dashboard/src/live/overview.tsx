import type { NodeId } from "@quorate/core";
import type { Finding, Severity } from "@quorate/runtime";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Logs } from "../parts/logs.tsx";
import { GroupMap } from "../parts/map.tsx";
import { timeOfDay } from "./calls/words.ts";
import { Charts } from "./charts.tsx";
import type { GroupHistory, MemberEvent } from "./history.ts";
import { Members } from "./members.tsx";
import { sceneOf } from "./scene.ts";
import type { Verdict } from "./verdict.ts";

/** What the parts of the overview are drawn from. */
interface OverviewProps {
  readonly history: GroupHistory;
  readonly verdict: Verdict;
  readonly mayWrite: boolean;
}

/** All that there is to see of a live group, the most urgent first. */
export function Overview({ history, verdict, mayWrite }: OverviewProps): VNode {
  const scene = useMemo(() => sceneOf(history), [history]);
  const [selected, setSelected] = useState<NodeId | undefined>(undefined);
  const { update, events } = history;
  return (
    <>
      {update.findings.length > 0 && <Findings findings={update.findings} />}
      <div class="split scene">
        <section class="card">
          <h2>Nodes</h2>
          <GroupMap
            scene={scene}
            selected={selected}
            onSelect={(id) => setSelected(id === selected ? undefined : id)}
          />
        </section>
        <section class="card">
          <h2>Logs</h2>
          <Logs scene={scene} lagging={[...verdict.lags.keys()]} />
        </section>
      </div>
      <Charts history={history} />
      <Members update={update} verdict={verdict} selected={selected} mayWrite={mayWrite} />
      <Events events={events} />
    </>
  );
}

function Level({ severity }: { readonly severity: Severity }): VNode {
  return <span class={`badge ${severity === "info" ? "muted" : severity}`}>{severity}</span>;
}

function Findings({ findings }: { readonly findings: readonly Finding[] }): VNode {
  return (
    <section class="card">
      <h2>Findings</h2>
      <ul class="findings">
        {findings.map(({ code, severity, message, remedy }) => (
          <li>
            <Level severity={severity} />
            <div>
              <p>
                {message} <code class="muted">{code}</code>
              </p>
              {remedy !== "" && (
                <p class="muted">
                  <b>What to do:</b> {remedy}
                </p>
              )}
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

function Events({ events }: { readonly events: readonly MemberEvent[] }): VNode {
  return (
    <section class="card">
      <h2>Events</h2>
      {events.length === 0 ? (
        <p class="muted">Nothing has happened lately.</p>
      ) : (
        <ol class="events" tabIndex={0} aria-label="Events, newest first">
          {events.map(({ atMs, severity, text }) => (
            <li>
              <time class="muted">{timeOfDay(atMs)}</time>
              <span>
                {severity !== "info" && <Level severity={severity} />} {text}
              </span>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
