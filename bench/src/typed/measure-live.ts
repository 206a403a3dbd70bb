import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { figureBeside } from "../peers/peer-figures.ts";
import { Samples } from "../samples.ts";
import type { MemberTask } from "./member-process.ts";
import { startMembers } from "./members.ts";
import { compareInTurns, type Contender, type Pace, turnOf } from "./turns.ts";

const program = new URL("member-process.ts", import.meta.url);
const callerCount = 64;
const watcherCount = 1000;

/** Compares the writes of one group with and without watchers, which share the leader's thread with the callers. */
export function measureLive(dir: string, pace: Pace): Promise<Figure[]> {
  return ProcessGroup.with(async (processes) => {
    const members = await startMembers<MemberTask>(processes, dir, program);
    const leader = at(members, 0);
    const unwatched = turnOf(leader, members.slice(1), callerCount);
    const answerRates: number[] = [];
    const watched: Contender["turn"] = async (ms) => {
      await leader.ask("watch", watcherCount);
      const turn = await unwatched(ms);
      answerRates.push(new Samples(await leader.ask("unwatch")).min / turn.seconds);
      return turn;
    };
    const contenders = [
      { name: "with watchers", turn: watched },
      { name: "no watchers", ratioMin: 0.9, turn: unwatched },
    ];
    const title = `puts beside ${watcherCount.toLocaleString("en")} watchers, ${callerCount} callers`;
    const figures = await compareInTurns(title, contenders, pace);
    const name = "new answers of the watcher that gets the fewest";
    const what = { group: "throughput", name, unit: "/s", better: "more" } as const;
    const samples = answerRates.slice(-pace.rounds);
    return [...figures, figureBeside(what, Number, { name, samples }, [])];
  });
}
