import election from "./election.txt?raw";
import figure8 from "./figure-8.txt?raw";
import jointConsensus from "./joint-consensus.txt?raw";
import lease from "./lease.txt?raw";
import logRepair from "./log-repair.txt?raw";
import preVote from "./pre-vote.txt?raw";
import snapshot from "./snapshot.txt?raw";
import splitVote from "./split-vote.txt?raw";

const texts: ReadonlyMap<string, string> = new Map([
  ["election", election],
  ["split-vote", splitVote],
  ["log-repair", logRepair],
  ["figure-8", figure8],
  ["pre-vote", preVote],
  ["joint-consensus", jointConsensus],
  ["lease", lease],
  ["snapshot", snapshot],
]);

/** The scenario of a story, whose notes are its chapters; undefined if there is no such story. */
export function storyText(name: string): string | undefined {
  return texts.get(name);
}
