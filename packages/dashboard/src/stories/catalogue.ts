/** A story, without its text. */
export interface Story {
  /** What an address calls it. */
  readonly name: string;
  readonly title: string;
  /** One sentence. */
  readonly summary: string;
}

/** All stories, each after those that it builds on. */
export const stories: readonly Story[] = [
  {
    name: "election",
    title: "An election",
    summary: "Two rivals ask for votes. Why can only one of them win?",
  },
  {
    name: "split-vote",
    title: "A split vote",
    summary: "Nobody gets a majority, and random timers break the tie.",
  },
  {
    name: "log-repair",
    title: "Log repair (Figure 7)",
    summary: "A new leader makes six different logs equal to its own.",
  },
  {
    name: "figure-8",
    title: "An old entry (Figure 8)",
    summary: "An entry is on a majority of the nodes, and is overwritten all the same.",
  },
  {
    name: "pre-vote",
    title: "Pre-vote",
    summary: "A node that was cut off comes back without disturbing the leader.",
  },
  {
    name: "joint-consensus",
    title: "Joint consensus",
    summary: "Two of three members are replaced at once, and the group never splits.",
  },
  {
    name: "lease",
    title: "A lease",
    summary: "Followers promise not to vote for a while, so the leader can answer reads alone.",
  },
  {
    name: "snapshot",
    title: "A snapshot",
    summary: "A follower needs entries that the leader has thrown away.",
  },
];
