import type { Bottleneck } from "../api/observations.ts";

/** What errors and findings about an overload call each bottleneck, and the remedy that they suggest. */
const words: Readonly<Record<Bottleneck, readonly [name: string, remedy: string]>> = {
  network: ["the network", "give the members faster links"],
  disk: ["a disk", "give the members faster disks"],
  "state-machine": [
    "the state machine",
    "make apply faster, for example with one transaction for each call",
  ],
  processor: ["the processor", "give the members more processor time"],
};

/** Names a bottleneck, and says what helps. A member of a later version may report an unknown one. */
export function wordsFor(
  bottleneck: Bottleneck | undefined,
): readonly [name: string, remedy: string] {
  const isKnown = bottleneck !== undefined && Object.hasOwn(words, bottleneck);
  return isKnown ? words[bottleneck] : ["the group", "allow a longer timeout"];
}

/** Completes the sentence "Earlier commands are waiting for …" of an error. */
export function causeOfWaiting(bottleneck: Bottleneck | undefined): string {
  const [name, remedy] = wordsFor(bottleneck);
  return `${name}: write less at a time, or ${remedy}`;
}
