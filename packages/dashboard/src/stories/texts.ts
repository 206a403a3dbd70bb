import election from "./election.txt?raw";

const texts: ReadonlyMap<string, string> = new Map([["election", election]]);

/** The scenario of a story, whose notes are its chapters; undefined if there is no such story. */
export function storyText(name: string): string | undefined {
  return texts.get(name);
}
