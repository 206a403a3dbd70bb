import type { NodeId } from "@quorate/core";
import { passive, type Replica } from "@quorate/runtime";

/** What each call asks about the replica. It is kept at hand, since a whole status takes long to make. */
export class CachedStatus {
  /** Never 0. */
  term = 1;
  /** 0 if none is known. */
  leader: NodeId = 0;
  isLearner = false;
  /** In how many terms it has known a leader. */
  leaderCount = 0;
  /** Whether its group has had no election that it knows of, even before a restart. */
  isNew = true;
  /** Resolves when it has first known a leader. */
  readonly firstLeader: Promise<void>;
  /** Stops following the replica. */
  readonly close: () => void;

  constructor(replica: Pick<Replica<never, unknown>, "status" | "subscribe">) {
    let ledTerm = 0;
    let onLeader = (): void => {};
    this.firstLeader = new Promise((resolve) => (onLeader = resolve));
    const look = (): void => {
      const { id, term, leader, confState, state } = replica.status();
      this.term = Math.max(term, 1);
      this.isNew = term === 0;
      this.leader = state === "running" || state === "full" ? leader : 0;
      if (leader !== 0 && term > ledTerm) {
        ledTerm = term;
        this.leaderCount += 1;
        onLeader();
      }
      this.isLearner = confState.learners.includes(id);
    };
    look();
    this.close = replica.subscribe(
      passive(({ kind }) => {
        if (kind !== "message-refused") look();
      }),
    );
  }
}
