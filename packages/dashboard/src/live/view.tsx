import { type FormingGroup, type GroupUpdate, healthOf } from "@quorate/runtime";
import type { VNode } from "preact";
import { type Naming, namings, ShownNaming } from "../parts/naming.ts";
import { servedBy } from "../parts/served.ts";
import { type CallError, isDenial } from "./calls/call.ts";
import { counted, sentence, timeOfDay } from "./calls/words.ts";
import { jobLink, type JobTroubles, jobTroublesIn } from "./coordination/job-state.ts";
import { Jobs } from "./coordination/jobs.tsx";
import { Locks } from "./coordination/locks.tsx";
import { Name } from "./coordination/parts.tsx";
import { ForgetToken, Gate } from "./gate.tsx";
import { Hosts } from "./hosts.tsx";
import { Keys } from "./keys/view.tsx";
import { LoginBadge, LoginForm } from "./login.tsx";
import { Details } from "./details.tsx";
import { Overview } from "./overview.tsx";
import { isOfHosts, useSource } from "./source.ts";
import { marks, type Verdict, verdictOf } from "./verdict.ts";

/** The tabs that need a live group. */
export const liveTabs = ["overview", "live", "jobs", "locks", "keys"] as const;

/** The name of a tab that needs a live group. */
export type LiveTab = (typeof liveTabs)[number];

/** Whether `name` is one. */
export function isLiveTab(name: string | undefined): name is LiveTab {
  return liveTabs.some((tab) => tab === name);
}

interface LiveProps {
  readonly tab: LiveTab;
  /** One of the groups on the hosts. */
  readonly group: string | undefined;
}

/** The group of the node that serves the page: how it is doing, or what applications do with it. */
export function LiveView({ tab: asked, group }: LiveProps): VNode {
  const { history, hosts, error, isOfClient = false } = useSource(group);
  if (error && isDenial(error)) return <Gate error={error} />;
  if (error?.code === "not_found") {
    return (
      <p role="alert" class="notice warning">
        {sentence(error.message)} <a href="#live">See all groups</a>
      </p>
    );
  }
  if (hosts !== undefined) {
    return (
      <div class="stack live">
        {error && <Gone error={error} update={hosts} />}
        <Hosts update={hosts} isOld={error !== undefined} />
      </div>
    );
  }
  if (history === undefined) {
    return error ? <Gone error={error} /> : <p class="muted">Asking the group…</p>;
  }
  const verdict = verdictOf(history);
  const { update } = history;
  const { mayWrite, login } = update;
  const tab = update.hasStore === false && asked !== "live" ? "overview" : asked;
  const isPlain = tab === "overview" || (tab !== "live" && servedBy() === "application");
  const naming = isOfHosts.value ? namings.hosts : namings.nodes;
  const words =
    isPlain || verdict.blindness !== undefined
      ? plainWords(update, verdict, isOfClient)
      : raftWords(update, verdict, naming);
  // A replica that is no part of its group can do nothing for it.
  const mayOperate =
    mayWrite && login?.isRoot !== false && !error && verdict.blindness === undefined;
  const isStranger = login !== undefined && login.user === undefined;
  return (
    <div class="stack live">
      {error && <Gone error={error} update={update} />}
      {group !== undefined && (
        <nav class="row" aria-label="Place">
          <a href="#live">All hosts</a> <span aria-hidden="true">›</span> <Name name={group} />
        </nav>
      )}
      <div class={error ? "stack old" : "stack"}>
        <Headline update={update} tone={verdict.tone} isOld={error !== undefined} {...words} />
        {tab === "overview" && <Overview {...{ update, verdict, isOfClient, isStranger }} />}
        {tab === "live" && (
          <ShownNaming.Provider value={naming}>
            <Details history={history} verdict={verdict} mayWrite={mayOperate} />
          </ShownNaming.Provider>
        )}
        {tab !== "live" && tab !== "overview" && isStranger && <LoginForm />}
        {tab === "jobs" && !isStranger && <Jobs mayWrite={mayWrite && !error} />}
        {tab === "locks" && !isStranger && <Locks />}
        {tab === "keys" && !isStranger && <Keys mayWrite={mayWrite} />}
      </div>
    </div>
  );
}

function Gone(props: {
  readonly error: CallError;
  readonly update?: Pick<GroupUpdate, "reporter" | "atMs">;
}): VNode {
  const { error, update } = props;
  const isNode = servedBy() === "node";
  if (error.code === "removed") {
    return (
      <p role="alert" class="notice error gone">
        {sentence(error.message)}
      </p>
    );
  }
  const server = isNode ? (update ? `node ${update.reporter}` : "the node") : "the application";
  return (
    <p role="alert" class="notice error gone">
      <strong>No news from {server}, which serves this page.</strong>{" "}
      {error.code !== "no_answer" && `${sentence(error.message)} `}
      {update && `What you see is old: it is of ${timeOfDay(update.atMs)}. `}
      {isNode
        ? "The page continues when the node is back. The other nodes may be working: try one of their pages."
        : "The page keeps trying."}
    </p>
  );
}

function rolesIn({ instances }: FormingGroup): string {
  const all = [...instances.values()];
  const voterCount = all.filter(({ isVoter }) => isVoter).length;
  const leavingCount = all.filter(({ isLeaving }) => isLeaving).length;
  const roles = `${counted(voterCount, "voter")}, ${counted(all.length - voterCount, "learner")}`;
  return leavingCount === 0 ? roles : `${roles}; ${leavingCount} leaving`;
}

function JobWords({ jobs: { named, hasOthers } }: { readonly jobs: JobTroubles }): VNode {
  return (
    <>
      {named.map(({ name, text }) => (
        <strong key={name}>
          Job{" "}
          <a href={jobLink(name)}>
            <Name name={name} />
          </a>{" "}
          {text}.{" "}
        </strong>
      ))}
      {hasOthers && (
        <strong>
          <a href="#jobs">{named.length > 0 ? "More jobs" : "Jobs"}</a> need attention.{" "}
        </strong>
      )}
    </>
  );
}

/** How a group is doing. */
interface Words {
  readonly shown: VNode;
  /** For screen readers: without the numbers that change every second. */
  readonly spoken: string;
}

/** For an application's author, who need not know of terms and entries. */
function plainWords(update: GroupUpdate, verdict: Verdict, isOfClient: boolean): Words {
  const { isWell, text } = healthOf(update, verdict, isOfClient ? "client" : "member");
  const jobs = jobTroublesIn(update.findings);
  const shown = (
    <>
      {isWell ? <span>{text} </span> : <strong>{text} </strong>}
      <JobWords jobs={jobs} />
    </>
  );
  return { shown, spoken: text + spokenJobs(jobs) };
}

function raftWords(
  update: GroupUpdate,
  verdict: Verdict,
  { noun, title, numberOf }: Naming,
): Words {
  const { leader, term, upCount, troubles, forming } = verdict;
  const leads = leader === undefined ? "No leader" : `${title} ${numberOf(leader)} leads`;
  const up = `${upCount} of ${update.members.length} up`;
  const named = troubles.map(({ id }) => numberOf(id)).join(", ");
  const jobs = jobTroublesIn(update.findings);
  const shown = (
    <>
      {troubles.map(({ id, text }) => (
        <strong key={id}>
          {title} {numberOf(id)} {text}.{" "}
        </strong>
      ))}
      <JobWords jobs={jobs} />
      <span>
        {leads} in term {term}.{" "}
      </span>
      <span>
        {up}
        {forming && `. ${rolesIn(forming)}`}
        {!forming && troubles.length === 0 && leader !== undefined && ", none lags"}.
      </span>
    </>
  );
  const late = named && ` Down or lagging: ${noun} ${named}.`;
  return { shown, spoken: `${leads}, ${up}.${late}${spokenJobs(jobs)}` };
}

function spokenJobs({ named, hasOthers }: JobTroubles): string {
  return named.length > 0 || hasOthers ? " A job needs attention." : "";
}

interface HeadlineProps extends Words {
  readonly update: GroupUpdate;
  readonly tone: Verdict["tone"];
  readonly isOld: boolean;
}

function Headline({ update, tone, isOld, shown, spoken }: HeadlineProps): VNode {
  return (
    <section class={`card verdict is-${isOld ? "old" : tone}`} aria-label="Verdict">
      <span class="sign" aria-hidden="true">
        {isOld ? "?" : marks[tone]}
      </span>
      <h2>
        {isOld && <span>At {timeOfDay(update.atMs)}: </span>}
        {shown}
      </h2>
      <p role="status" class="spoken">
        {spoken}
      </p>
      <p class="row muted origin">
        <span>
          Group <bdi>{update.clusterId}</bdi>, seen from {isOfHosts.value ? "host" : "node"}{" "}
          {update.reporter}
        </span>
        {!update.mayWrite && !isOfHosts.value && (
          <span class="badge">
            Read-only {servedBy() === "node" ? "token" : "access"}: nothing can be changed
          </span>
        )}
        <LoginBadge shown={update.login} />
        <ForgetToken />
      </p>
    </section>
  );
}
