import { styleText } from "node:util";
import { ApiError, Client, type NodeStatus } from "@quorate/client";
import { directoryOf, endpointIn, parseEndpoint, SilenceError } from "@quorate/client/internal";
import { RaftError } from "@quorate/core";
import { askInDirectory, NodeClock } from "@quorate/node";
import { explainGroup, type Finding, Scope } from "@quorate/runtime";
import Table from "cli-table3";
import type { Command } from "commander";
import { callTimeoutMs, type ClientSettings } from "../shell/client.ts";
import { readCredentials } from "../shell/credentials.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { nearbyDirectory } from "../shell/nearby.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { linesOf } from "./finding-lines.ts";
import { formingLines, waitLines } from "./forming-lines.ts";
import { hostsAmong } from "./host-client.ts";
import { exitStatusOfHosts, fetchHostsReports, renderHostsReports } from "./host-status.ts";
import { describeConfState } from "./member-command.ts";
import type { NodeReport } from "./node-report.ts";
import { openingLines } from "./opening-lines.ts";
import { storeLines, toleranceLines, typedStateLines } from "./store-lines.ts";

/** The settings of `status`. */
export interface StatusSettings extends ClientSettings {
  readonly json: boolean;
  readonly watch: boolean;
  /** The entry to explain; undefined for none. */
  readonly index?: number;
}

/** How long a node has to report its status, in milliseconds, unless the command has less time. */
const statusTimeoutMs = 2_000;
/** How often `--watch` refreshes, in milliseconds. */
const watchMs = 1_000;

const statusHelp = `
Exit status, which does not say whether the group is healthy:
  0 at least one member of a group answers    2 wrong usage
  3 nobody answers, or no instance that answers has joined a group

For a host of many groups, it does, so a script that restarts hosts can wait for 0:
  0 the host is ready, every host answers, and there is no finding and no group with trouble
  1 the host answers, but not all of that holds    3 the host does not answer`;

/** Adds the command that shows the status of the nodes. */
export function addStatus(program: Command, done: Done): void {
  addClientOptions(program.command("status"), callTimeoutMs, statusHelp)
    .description("show whether the group is healthy, and what every node or host is doing")
    .option("--json", "print everything as JSON, one line per refresh", false)
    .option("--watch", "refresh every second until interrupted", false)
    .option(
      "--index <index>",
      "say what became of this entry, and what holds it up",
      integer(1, Number.MAX_SAFE_INTEGER),
    )
    .action(async (settings: StatusSettings, command: Command) =>
      done(await statusCommand(settings, command.getOptionValueSource("endpoints") === "default")),
    );
}

/**
 * Prints the status of every node, once or repeatedly. The exit status is "unavailable" if no node answers.
 */
async function statusCommand(settings: StatusSettings, looksNearby: boolean): Promise<number> {
  const { endpoints, timeoutMs } = settings;
  const client = new Client({ ...readCredentials(settings), endpoints, timeoutMs });
  const interrupted = settings.watch ? onceInterrupted() : undefined;
  try {
    for (;;) {
      const { text, status } =
        (await lookAtHosts(settings)) ?? (await lookAtGroup(client, settings, looksNearby));
      const isScreen = settings.watch && process.stdout.isTTY && !settings.json;
      process.stdout.write(isScreen ? `\u001B[2J\u001B[H${text}` : text);
      if (interrupted === undefined) return status;
      if (await interrupted(watchMs)) return exitStatus.ok;
    }
  } finally {
    client.close();
  }
}

/** What to print once, and the exit status that goes with it. */
interface Look {
  readonly text: string;
  readonly status: number;
}

async function lookAtGroup(
  client: Client,
  settings: StatusSettings,
  looksNearby: boolean,
): Promise<Look> {
  const reports = await withOwnWaits(await fetchReports(client, settings), {
    looksNearby,
    timeoutMs: Math.min(settings.timeoutMs, statusTimeoutMs),
  });
  const text = settings.json ? `${JSON.stringify(reports)}\n` : renderReports(reports);
  const isReached = reports.some((report) => report.kind === "reached");
  return { text, status: isReached ? exitStatus.ok : exitStatus.unavailable };
}

/** Resolves with undefined unless a host runs at one of the endpoints. */
async function lookAtHosts(settings: StatusSettings): Promise<Look | undefined> {
  const hosts = await hostsAmong(settings.endpoints);
  if (hosts.length === 0) return undefined;
  if (settings.index !== undefined) {
    throw new CommandError(
      "--index is not for hosts, since each of their groups has a log of its own",
    );
  }
  const reports = await fetchHostsReports(hosts, settings);
  const text = settings.json ? `${JSON.stringify(reports)}\n` : renderHostsReports(reports);
  return { text, status: exitStatusOfHosts(reports) };
}

/** Queries all endpoints at the same time. */
export function fetchReports(
  client: Client,
  settings: ClientSettings & Pick<StatusSettings, "index">,
): Promise<NodeReport[]> {
  return Promise.all(
    settings.endpoints.map(async (endpoint): Promise<NodeReport> => {
      try {
        const { index, timeoutMs } = settings;
        const times = { timeoutMs, answerMs: statusTimeoutMs };
        const status = await client.status(endpoint, { ...times, index });
        return { endpoint, kind: "reached", status };
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        const { message: reason, waitsFor, cause } = error;
        const isSilent = cause instanceof SilenceError || undefined;
        return { endpoint, kind: "unreachable", reason, waitsFor, isSilent };
      }
    }),
  );
}

/** The health of the group and its instances, then the log of each node, the members, and the findings. */
export function renderReports(reports: readonly NodeReport[]): string {
  const heads = ["node", "endpoint", "role", "term", "leader", "commit", "applied"];
  const table = new Table({
    head: [...heads, "log", "snapshot", "peer lag"],
    colAligns: [
      ...(["right", "left", "left", "right", "right", "right", "right"] as const),
      ...(["right", "right", "left"] as const),
    ],
    style: { head: [], border: [], compact: true },
  });
  for (const report of reports) {
    if (report.kind === "unreachable") {
      const content =
        report.waitsFor === undefined
          ? styleText("red", `unreachable: ${report.reason}`)
          : styleText("yellow", "is not ready");
      table.push(["?", report.endpoint, { content, colSpan: 8 }]);
      continue;
    }
    const { status } = report;
    table.push([
      status.id,
      report.endpoint,
      roleOf(status),
      status.term,
      status.leader === 0 ? "none" : status.leader,
      status.commitIndex,
      status.appliedIndex,
      status.last.index < status.firstIndex ? "none" : `${status.firstIndex}-${status.last.index}`,
      status.snapshotIndex === 0 ? "none" : status.snapshotIndex,
      lagOfPeers(status),
    ]);
  }
  const statuses = reports.flatMap((report) => (report.kind === "reached" ? [report.status] : []));
  const findings = explainGroup(
    reports
      .filter((report) => report.kind === "reached" || report.waitsFor === undefined)
      .map((report) => ({ ...report, isDirectory: isDirectory(report.endpoint) })),
  );
  const instances = formingLines(statuses);
  const lines = [
    ...openingLines(statuses, findings),
    "",
    ...(instances.length === 0 ? [] : [...instances, ""]),
    table.toString(),
    ...groupLines(statuses),
    ...waitLines(reports),
    ...indexFindings(statuses).flatMap((finding) => linesOf(finding, [])),
    ...findings.flatMap((finding) => linesOf(finding, finding.saidBy)),
  ];
  return `${lines.join("\n")}\n`;
}

function isDirectory(endpoint: string): boolean {
  return directoryOf(parseEndpoint(endpoint)) !== undefined;
}

/** What a full disk has no space for. */
const lacked: Record<NonNullable<NodeStatus["diskLacks"]>, string> = {
  files: "another file (inodes)",
  snapshot: "a snapshot",
  entries: "accepted entries",
  segment: "more of the log",
  reserve: "the reserve",
};

/** The node's role among the members, and anything else that is notable. */
function roleOf(status: NodeStatus): string {
  const { id, role, state, confState, leadershipEnd, transferTarget, diskLacks } = status;
  const { voters, votersOutgoing, learners } = confState;
  const votes = voters.includes(id) || votersOutgoing.includes(id);
  const other = learners.includes(id) ? "learner" : "not a member";
  const name = role === "leader" ? styleText("green", role) : votes ? role : other;
  const notes: string[] = status.isWitness === true ? ["witness"] : [];
  if (state !== "running") {
    notes.push(diskLacks === undefined ? state : `${state}: no room for ${lacked[diskLacks]}`);
  }
  if (status.forming?.isLeaving === true) notes.push("leaving");
  if (role === "leader" && transferTarget !== 0) notes.push(`handing over to ${transferTarget}`);
  if (role !== "leader" && leadershipEnd !== undefined) notes.push(`led until: ${leadershipEnd}`);
  return notes.length === 0 ? name : `${name} (${notes.join(", ")})`;
}

/** The members of the group and its store, according to the node that has applied most. */
function groupLines(statuses: readonly NodeStatus[]): string[] {
  const [first, ...others] = statuses;
  if (first === undefined) return [];
  const newest = others.reduce((a, b) => (b.appliedIndex > a.appliedIndex ? b : a), first);
  const { confState, confIndex, witnesses = [] } = newest;
  const marks = witnesses.map((id) => `; node ${id} is a witness`).join("");
  return [
    `${describeConfState(confState)}; since index ${confIndex}${marks}`,
    ...storeLines(statuses),
    ...toleranceLines(statuses),
    ...typedStateLines(statuses),
  ];
}

/** How many entries each peer is behind, according to its leader, or how much of a snapshot it has. */
function lagOfPeers({ progress, last, snapshots }: NodeStatus): string {
  return progress
    .map(({ id, matchIndex }) => {
      const sending = snapshots.sending.find(({ peer }) => peer === id);
      if (sending === undefined) return `${id}: ${Math.max(0, last.index - matchIndex)}`;
      const { ackedBytes, bytes } = sending;
      return `${id}: snapshot, ${bytes === 0 ? 0 : Math.floor((100 * ackedBytes) / bytes)}%`;
    })
    .join(", ");
}

/**
 * Returns a function that waits for the given number of milliseconds; it resolves with true as soon as the
 * user interrupts.
 */
function onceInterrupted(): (ms: number) => Promise<boolean> {
  const scope = new Scope(new NodeClock());
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => scope.stop());
  return (ms) => scope.sleep(ms).then(() => !scope.isRunning);
}

/**
 * Completes the reports of data directories that have given no status. With `looksNearby`, an instance in the
 * usual data directory stands in for endpoints of which none has answered.
 *
 * An instance that is not ready has no status, but says at its control socket what it waits for.
 */
async function withOwnWaits(
  reports: readonly NodeReport[],
  { looksNearby, timeoutMs }: { readonly looksNearby: boolean; readonly timeoutMs: number },
): Promise<readonly NodeReport[]> {
  if (
    looksNearby &&
    reports.every((one) => one.kind === "unreachable" && one.waitsFor === undefined)
  ) {
    const own = await reportIn(await nearbyDirectory(), timeoutMs);
    if (own !== undefined) return [own];
  }
  return Promise.all(
    reports.map(async (report) => {
      const directory = directoryOf(parseEndpoint(report.endpoint));
      if (report.kind === "reached" || directory === undefined) return report;
      return (await reportIn(directory, timeoutMs)) ?? report;
    }),
  );
}

/** Resolves with undefined unless an instance in `directory` says that it waits. */
async function reportIn(directory: string, timeoutMs: number): Promise<NodeReport | undefined> {
  try {
    const { waitsFor } = await askInDirectory(directory, "plan", timeoutMs);
    if (waitsFor === undefined) return undefined;
    const reason = `this instance is not ready: ${waitsFor}`;
    return { endpoint: endpointIn(directory), kind: "unreachable", reason, waitsFor };
  } catch (error) {
    if (error instanceof RaftError) return undefined;
    throw error;
  }
}

/** What the leader knows about the entry or, if no leader answers, what each node knows. */
function indexFindings(statuses: readonly NodeStatus[]): readonly Finding[] {
  const [leader] = statuses
    .filter(({ role }) => role === "leader")
    .toSorted((a, b) => b.term - a.term);
  const asked = leader === undefined ? statuses : [leader];
  // Any findings after the first explain why there is no leader, and the findings about the group do that,
  // too.
  return asked.flatMap(({ indexFindings: known = [] }) => known.slice(0, 1));
}
