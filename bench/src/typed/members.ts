import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { at } from "@quorate/scripts/at";
import type { ProcessGroup } from "@quorate/scripts/processes";
import { TaskProcess } from "../task-process.ts";

/** The first message to a member, which are the options of its replica. */
export interface MemberLaunch {
  readonly id: number;
  readonly cluster: Readonly<Record<number, string>>;
  readonly dataDir: string;
}

/** The options of three new members on loopback, with folders below `dir`. */
export async function newLaunches(processes: ProcessGroup, dir: string): Promise<MemberLaunch[]> {
  const ports = await freePorts(3);
  const cluster = Object.fromEntries(ports.map((port, place) => [place + 1, `127.0.0.1:${port}`]));
  return ports.map((_, place) => ({ id: place + 1, cluster, dataDir: processes.directory(dir) }));
}

/** Starts three members that run `program`, and returns them with the leader first. */
export async function startMembers<Name extends string>(
  processes: ProcessGroup,
  dir: string,
  program: URL,
): Promise<TaskProcess<Name | "leads">[]> {
  const launches = await newLaunches(processes, dir);
  const members = launches.map((each) => new TaskProcess<Name | "leads">(processes, program, each));
  await Promise.all(members.map(({ ready }) => ready));
  const leader = await leaderAmong(members, async (each) => at(await each.ask("leads"), 0) === 1);
  return [leader, ...members.filter((member) => member !== leader)];
}

/** Waits until one of `members` leads, and returns it. */
export async function leaderAmong<Member>(
  members: readonly Member[],
  leads: (member: Member) => Promise<boolean>,
): Promise<Member> {
  for (const endMs = performance.now() + 60_000; ; await delay(50)) {
    const place = (await Promise.all(members.map(leads))).indexOf(true);
    if (place >= 0) return at(members, place);
    assert(performance.now() < endMs, "the group has a leader within a minute");
  }
}
