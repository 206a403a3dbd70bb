import {
  type Cost,
  type GroupUpdate,
  healthOf,
  isUp,
  type MemberUpdate,
  nameOf,
  nounOf,
  presentStatuses,
} from "@quorate/runtime";
import type { VNode } from "preact";
import { size } from "./calls/words.ts";
import { jobTroublesIn } from "./coordination/job-state.ts";
import { JobSummary, LockSummary, Summary } from "./coordination/summaries.tsx";
import { Database } from "./database.tsx";
import { Findings } from "./details.tsx";
import { findingsToActOn } from "./health.ts";
import { visibleText } from "./keys/escapes.ts";
import { ageInWords, type Backups, backupsOf, outlookOf } from "./outlook.ts";
import type { Verdict } from "./verdict.ts";

interface OverviewProps {
  readonly update: GroupUpdate;
  readonly verdict: Verdict;
  /** Whether the application that serves the page is a client of the group. */
  readonly isOfClient: boolean;
  /** Whether the store has users, and the viewer is none of them. */
  readonly isStranger: boolean;
}

/** What an application's author wants to know first. Each card leads to the tab that tells more. */
export function Overview({ update, verdict, isOfClient, isStranger }: OverviewProps): VNode {
  const viewpoint = isOfClient ? "client" : "member";
  const findings = findingsToActOn(update, healthOf(update, verdict, viewpoint));
  const hasStore = update.hasStore !== false;
  const { next, total } = outlookOf(update, verdict, viewpoint);
  return (
    <>
      {findings.length > 0 && <Findings findings={findings} />}
      <div class="overview">
        <CostCard title="The next loss" cost={next} />
        <CostCard title="A total loss" cost={total} />
        <Instances {...{ update, verdict }} noun={nounOf(verdict, viewpoint)} />
        {isStranger && (
          <>
            <Summary title="Jobs" href="#jobs" more="Log in to see the jobs" />
            <Summary title="Locks" href="#locks" more="Log in to see the locks" />
          </>
        )}
        {!isStranger && hasStore && (
          <>
            <JobSummary troubles={jobTroublesIn(update.findings)} />
            <LockSummary />
          </>
        )}
        <Database update={update} />
        <Memory {...{ update, verdict }} />
        <Backup backups={backupsOf(update, verdict)} hasStore={hasStore} />
      </div>
    </>
  );
}

function CostCard({ title, cost }: { readonly title: string; readonly cost: Cost }): VNode {
  return (
    <section class={`card half cost is-${cost.tone}`} aria-label={title}>
      <h2>{title}</h2>
      <p class="claim">{cost.text}</p>
      {cost.notes.length > 0 && <p class="muted">{visibleText(cost.notes.join(" "))}</p>}
    </section>
  );
}

/**
 * The word for how a member is doing, and the class of its colour. A member is "down" if it has failed or
 * nobody hears from it, and "not seen" if it runs but the member that serves the page cannot ask it. It is
 * "catching up" while it receives the data, and "lagging" if it lacks what was committed a second ago.
 */
function stateOf(member: MemberUpdate, verdict: Verdict): readonly [word: string, tone: string] {
  const state = verdict.forming?.instances.get(member.id)?.state;
  if (member.status?.state === "removed") return ["removed", "muted"];
  if (state === "leaving") return ["leaving", "muted"];
  if (!isUp(member) || state === "silent") return ["down", "error"];
  if (member.silence !== undefined) return ["not seen", "muted"];
  if (state === "stranded") return ["waiting", "warning"];
  if (state === "catching up") return [state, "muted"];
  return verdict.lags.has(member.id) ? ["lagging", "warning"] : ["up", "good"];
}

const memberCountMax = 7;

function Instances(props: Pick<OverviewProps, "update" | "verdict"> & { noun: string }): VNode {
  const { update, verdict, noun } = props;
  const rows = update.members
    .map((member) => ({ member, state: stateOf(member, verdict) }))
    .toSorted((a, b) => Number(a.state[0] === "up") - Number(b.state[0] === "up"));
  const upCount = rows.filter(({ member, state }) => isUp(member) && state[0] !== "down").length;
  return (
    <Summary
      title={noun === "instance" ? "Instances" : "Members"}
      figure={verdict.blindness === undefined ? `${upCount} of ${rows.length} up` : "Not known"}
      href="#live"
      more="Terms, logs and charts"
      restCount={rows.length - memberCountMax}
    >
      <ul>
        {rows.slice(0, memberCountMax).map(({ member: { id, role, address }, state }) => {
          const { host = "", zone = "", name = host } = verdict.forming?.instances.get(id) ?? {};
          const part = id === verdict.leader ? "leader" : role === "none" ? "not a member" : role;
          return (
            <li key={id}>
              <bdi class="name">{visibleText(name || address || `node ${id}`)}</bdi>
              <span class={`badge ${state[1]}`}>{state[0]}</span>
              <small class="muted">
                node {id}, {part}
                {zone !== "" && `, zone ${visibleText(zone)}`}
              </small>
            </li>
          );
        })}
      </ul>
    </Summary>
  );
}

/** Every member holds all data, so the one that is nearest to its limit counts. */
function Memory({ update, verdict }: Pick<OverviewProps, "update" | "verdict">): VNode {
  const [fullest] = presentStatuses(update)
    .map(({ id, memory }) => {
      const usedBytes = memory.stateBytes + memory.logBytes;
      return { id, usedBytes, share: usedBytes / (memory.bytesMax ?? Infinity), ...memory };
    })
    .toSorted((a, b) => b.share - a.share || b.usedBytes - a.usedBytes);
  const hasStore = update.hasStore !== false;
  const link = !hasStore
    ? { href: "#live", more: "See the details" }
    : { href: "#keys", more: "Browse the keys" };
  const card = { title: "Memory", isHalf: true, ...link };
  if (fullest === undefined) return <Summary {...card} figure="Not known" />;
  const { id, usedBytes, share, stateBytes, logBytes, bytesMax } = fullest;
  const severity = update.findings.find(({ code }) => code === "memory_low")?.severity;
  const limit = bytesMax === undefined ? "" : ` of ${size(bytesMax)}`;
  return (
    <Summary {...card} figure={size(usedBytes) + limit}>
      {bytesMax !== undefined && (
        <div class={`gauge ${severity ?? "good"}`} aria-hidden="true">
          <div style={{ width: `${Math.min(100, 100 * share)}%` }} />
        </div>
      )}
      <p class="muted">
        On {visibleText(nameOf(id, verdict))},{" "}
        {hasStore ? "the data" : "what the state keeps in memory"} takes {size(stateBytes)} and the
        log of recent writes {size(logBytes)}.{" "}
        {bytesMax === undefined
          ? "No limit is set."
          : "At the limit, writes that add data are refused."}
      </p>
    </Summary>
  );
}

function Backup(props: {
  readonly backups: Backups | undefined;
  readonly hasStore: boolean;
}): VNode {
  const { backups, hasStore } = props;
  const [figure, text, code] = backupWords(backups, hasStore);
  const isFailing = backups !== undefined && "isFailing" in backups && backups.isFailing;
  return (
    <Summary title="Last backup" figure={figure} href="#live" more="See the details" isHalf>
      {isFailing ? <p class="warning">New backups keep failing.</p> : <p class="muted">{text}</p>}
      {code !== undefined && <pre class="hint">{code}</pre>}
    </Summary>
  );
}

function backupWords(
  backups: Backups | undefined,
  hasStore: boolean,
): readonly [figure: string, text: string, code?: string] {
  switch (backups?.kind) {
    case undefined:
      return [
        "Not automatic",
        "Fixed members make no backups by themselves. To save a snapshot:",
        `quorate snapshot save FILE${hasStore ? "" : " --endpoints dir:DATA_DIR"}`,
      ];
    case "no-target":
      return [
        "None",
        "To keep backups, give every instance the same directory or bucket:",
        hasStore ? "QUORATE_BACKUP=s3://my-bucket/shop" : 'backup: "s3://my-bucket/shop"',
      ];
    case "unknown":
      return ["Not known", "Only the leader knows of the backups, and it has not reported any."];
    case "none-yet":
      return ["None yet", "The leader has yet to save the first backup."];
    case "saved":
      return [
        `${ageInWords(backups.ageMs)} ago`,
        backups.isCurrent
          ? "Nothing has been written since."
          : "Later writes will be in the next backup.",
      ];
  }
}
