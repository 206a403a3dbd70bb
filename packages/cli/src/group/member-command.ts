import { styleText } from "node:util";
import type { MembersAnswer, PlanAnswer, StepAnswer } from "@quorate/client/internal";
import type { ConfState } from "@quorate/core";
import type { GroupOrigin, MemberWish } from "@quorate/runtime";
import Table from "cli-table3";
import { exitStatus } from "../shell/exit-status.ts";
import { type ClientSettings, withClient } from "../shell/client.ts";

/** The settings of every command that changes members. */
export interface ChangeSettings extends ClientSettings {
  readonly dryRun: boolean;
  readonly ifIndex?: number;
  readonly json: boolean;
}

/** Prints the members of the group. */
export async function memberListCommand(
  settings: ClientSettings & { readonly json: boolean },
): Promise<number> {
  const members = await withClient(settings, (client) => client.members());
  process.stdout.write(settings.json ? `${JSON.stringify(members)}\n` : renderMembers(members));
  return exitStatus.ok;
}

/** Changes the members as `wish` asks, and prints them; for a dry run, prints the plan. */
export async function memberChangeCommand(
  wish: MemberWish,
  settings: ChangeSettings,
): Promise<number> {
  const { dryRun, ifIndex, json } = settings;
  const condition = ifIndex === undefined ? {} : { ifIndex };
  if (dryRun) {
    const plan = await withClient(settings, (client) => client.planMembers(wish, condition));
    process.stdout.write(json ? `${JSON.stringify(plan)}\n` : renderPlan(plan));
    return exitStatus.ok;
  }
  const members = await withClient(settings, (client) => client.changeMembers(wish, condition));
  process.stdout.write(json ? `${JSON.stringify(members)}\n` : renderMembers(members));
  return exitStatus.ok;
}

/** The members as a table, and what follows from the number of voters. */
export function renderMembers(answer: MembersAnswer): string {
  const { index, confState, members, removed, isSelfForming } = answer;
  const table = new Table({
    head: ["node", "role", "address", "priority"],
    colAligns: ["right", "left", "left", "right"],
    style: { head: [], border: [], compact: true },
  });
  for (const { id, role, address, priority, isWitness } of members) {
    table.push([id, role + witnessMark(isWitness), address === "" ? "unknown" : address, priority]);
  }
  const lines = [table.toString(), `${sentenceOf(confState)} As of index ${index}.`];
  if (removed.length > 0) lines.push(`Removed for good: ${removed.join(", ")}.`);
  if (isSelfForming === true) {
    lines.push(
      "This group forms itself: its leader chooses the voters, and may undo a change. An instance that is",
      "removed joins again. To change the members, start or stop instances.",
    );
  }
  return `${lines.join("\n")}\n`;
}

/** The steps of a plan, for people. */
export function renderPlan({ index, steps, confState }: PlanAnswer): string {
  if (steps.length === 0) return `Nothing to do: ${describeConfState(confState)}.\n`;
  const lines = steps.flatMap((step, at) => renderStep(step, at + 1));
  return [
    ...lines,
    "",
    `Nothing was changed. Add --if-index ${index} to do exactly this, or nothing if the group has changed.`,
    "",
  ].join("\n");
}

function renderStep(step: StepAnswer, number: number): string[] {
  const { changes, catchUp, joint, confState, faultsToleratedJoint, faultsTolerated } = step;
  const verbs = { "add-voter": "voter", "add-learner": "learner", remove: "remove" } as const;
  const what =
    changes.length === 0
      ? "leave the joint configuration"
      : changes.map(({ kind, id }) => `${verbs[kind]} ${id}`).join(", ");
  const lines = [`${number}. ${what}`];
  if (catchUp.length > 0) lines.push(`   once ${catchUp.join(", ")} has caught up`);
  if (joint !== null) {
    lines.push(
      `   meanwhile: ${describeConfState(joint)}; ` +
        `tolerates ${failures(faultsToleratedJoint ?? 0)}`,
    );
  }
  lines.push(`   then: ${describeConfState(confState)}; tolerates ${failures(faultsTolerated)}`);
  for (const { message } of step.warnings) {
    lines.push(styleText("yellow", `   warning: ${message}`));
  }
  return lines;
}

/** What follows the name or the role of a member, if it is a witness. */
export function witnessMark(isWitness: boolean | undefined): string {
  return isWitness === true ? " (witness)" : "";
}

/** Where a group began, in words. */
export function describeOrigin(origin: GroupOrigin | undefined): string {
  if (origin === undefined) return "not recorded";
  const { id, founders } = origin;
  return founders.length === 0 ? id : `${id}, begun by ${founders.join(", ")}`;
}

/** The members in one line. */
export function describeConfState(confState: ConfState): string {
  const { voters, votersOutgoing, learners } = confState;
  const parts = [`voters ${listOf(voters)}`];
  if (votersOutgoing.length > 0) parts.push(`outgoing voters ${listOf(votersOutgoing)}`);
  if (learners.length > 0) parts.push(`learners ${listOf(learners)}`);
  return parts.join("; ");
}

function sentenceOf({ voters, votersOutgoing }: ConfState): string {
  const majorities = votersOutgoing.length > 0 ? [voters, votersOutgoing] : [voters];
  const tolerated = Math.min(...majorities.map(({ length }) => Math.floor((length - 1) / 2)));
  const joint = votersOutgoing.length > 0 ? " A change is in progress." : "";
  return `Tolerates ${failures(Math.max(0, tolerated))} of voters.${joint}`;
}

function listOf(ids: readonly number[]): string {
  return ids.length === 0 ? "none" : ids.join(", ");
}

function failures(count: number): string {
  return count === 1 ? "1 failure" : `${count} failures`;
}
