// The steps of founding a group. All founders must accept the proposal, and then the user's `mayFound` must
// allow it. The founding takes effect when the proposer has written its log.
import { assert, expected, messageOf, RaftError } from "@quorate/core";
import { Scope } from "@quorate/runtime";
import { writeFounderLog } from "./logs.ts";
import type { Question } from "./messages.ts";
import type { InstanceParts } from "./parts.ts";
import { newOriginId } from "./rules/origin.ts";
import { objectionTo, type Seeker } from "./rules/seeker.ts";
import { type Founding, membersIn, type Wait, waitFor } from "./rules/view.ts";

/** How long the user's `mayFound` may take, and how often a waiting proposer polls, in milliseconds. */
const hookMs = 10_000;
const pollMs = 250;

/** Describes the instance for the rules that apply while it has no log. */
export function seekerOf<Query, Reply>({
  folder,
  settings,
  own,
}: InstanceParts<Query, Reply>): Seeker {
  const accepted = folder.state.kind === "accepted" ? folder.state.founding : undefined;
  return {
    own: own.announcement,
    accepted,
    expect: settings.expect,
    mayFound: settings.mayFound !== false,
  };
}

/**
 * Proposes a group of `founders`, or resumes the founding that this instance has already proposed. Returns
 * a wait if the founding is refused or delayed.
 */
export async function propose<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founders: Founding["founders"],
): Promise<Wait | undefined> {
  const { options, folder, prober, own } = parts;
  const { accepted } = seekerOf(parts);
  const founding = accepted ?? {
    origin: newOriginId(options.random, options.clock.wall()),
    founders,
  };
  if (accepted === undefined) await folder.set({ kind: "accepted", token: own.token, founding });
  const refusal = await refusalOf(parts, founding);
  const verdict = refusal === undefined && (await verdictOn(parts, founding.origin));
  // A member of an existing group may have come in sight meanwhile. The next step deals with it.
  if (!parts.isRunning() || membersIn(prober.view()).length > 0) return undefined;
  if (typeof verdict === "string") {
    return waitFor("hook", 0, `no group is founded until mayFound answers: ${verdict}`);
  }
  if (verdict) return begin(parts, founding).then(() => undefined);
  await folder.set({ kind: "empty" });
  if (refusal !== undefined) return waitFor("declined", 10_000, refusal);
  return waitFor("forbidden", 0, "mayFound does not allow a new group, and no other is in sight");
}

/** Binds the instance to `founding` durably, or returns its objection. */
export async function accept<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founding: Founding,
): Promise<string | undefined> {
  const { folder, prober, own } = parts;
  if (folder.hasLog) return "it belongs to a group";
  const objection = objectionTo(founding, seekerOf(parts), prober.view());
  if (objection === undefined) await folder.set({ kind: "accepted", token: own.token, founding });
  return objection;
}

/** Writes the log of the founding that the instance has accepted, and starts its replica. */
export async function begin<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founding: Founding,
): Promise<void> {
  const { options, folder, replicas, prober, notices, own } = parts;
  const id = founding.founders.findIndex(({ token }) => token === own.token) + 1;
  assert(id > 0, "an instance accepts only a founding that names it");
  const { origin } = founding;
  await folder.becomeMember(() =>
    writeFounderLog(options, id, founding).then(() => ({ id, origin })),
  );
  await replicas.open(id);
  notices.emit({ kind: "founded", origin, id });
  // The other founders wait for the proposer's new announcement, and may probe only rarely themselves.
  if (id === 1) prober.hurry();
}

/** Asks the other founders to accept `founding`. Returns the first refusal, or undefined if all accept. */
async function refusalOf<Query, Reply>(
  { options, prober, notices, own }: InstanceParts<Query, Reply>,
  founding: Founding,
): Promise<string | undefined> {
  const question: Question = { kind: "found", card: own.announcement, founding };
  const owing = new Set(founding.founders.slice(1));
  const scope = new Scope(options.clock);
  const refusals = Promise.all(
    Array.from(owing, async (founder) => {
      const { address } = founder;
      const answer = await prober.ask(address, question).catch(expected);
      owing.delete(founder);
      const refusal = answer instanceof RaftError ? answer : answer.refusal;
      return refusal && `${address} does not accept the founding of a group: ${refusal.reason}`;
    }),
  );
  void Promise.allSettled([refusals]).then(() => scope.stop());
  while (scope.isRunning) {
    const [slow] = owing;
    notices.onWait(slow && acceptanceOf(slow.address));
    await scope.sleep(pollMs);
  }
  return (await refusals).find((each) => each !== undefined);
}

function acceptanceOf(address: string): Wait {
  return waitFor(
    "founder",
    10_000,
    `this instance has proposed a group, and waits for ${address} to accept that. If it lasts, see ` +
      "whether they lack processor time, or their disks are slow",
  );
}

/** Returns the answer of the user's `mayFound`, or a text that says why there is none. */
async function verdictOn<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  origin: string,
): Promise<boolean | string> {
  const { mayFound } = parts.settings;
  if (typeof mayFound === "boolean") return mayFound;
  const scope = new Scope(parts.options.clock);
  let verdict: boolean | string = `it has taken ${hookMs / 1000} s`;
  const ask = async (): Promise<void> => {
    try {
      const may: unknown = await mayFound(origin);
      verdict = typeof may === "boolean" ? may : "it must return true or false";
    } catch (error) {
      verdict = messageOf(error);
    }
    scope.stop();
  };
  void ask();
  for (let leftMs = hookMs; leftMs > 0 && scope.isRunning && parts.isRunning(); leftMs -= pollMs) {
    await scope.sleep(pollMs);
  }
  return verdict;
}
