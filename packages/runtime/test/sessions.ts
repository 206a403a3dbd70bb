import { RaftError } from "@quorate/core";
import {
  type AppliedOnce,
  type CallOptions,
  exactlyOnce,
  openSession,
  type Proposer,
  type Session,
  type SessionOptions,
} from "@quorate/runtime";
import { Cluster, type ClusterOptions, Watched } from "./cluster.ts";
import { bytesOf, Journal } from "./journal.ts";

/** Returns three replicas whose journals know sessions, once one of them leads. */
export async function newCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = new Cluster(3, options);
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { stateMachine: exactlyOnce(new Journal()) });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return cluster;
}

/** Waits until the call has settled. */
export async function settled<T>(cluster: Cluster, promise: Promise<T>): Promise<Watched<T>> {
  const call = new Watched(promise);
  await cluster.until(() => call.isSettled);
  return call;
}

/** Opens a session on `replica`, and waits until it is open. */
export async function opened(
  cluster: Cluster,
  replica: Proposer,
  options: Partial<SessionOptions> = {},
): Promise<Session> {
  return (await settled(cluster, openSession(replica, { clock: cluster.clock, ...options }))).value;
}

/** Proposes `text` in `session`, and waits for its result. */
export async function propose(
  cluster: Cluster,
  session: Session,
  text: string,
): Promise<AppliedOnce> {
  return (await settled(cluster, session.propose(bytesOf(text)))).value;
}

/** A replica whose answers get lost: of each command so many, after it was applied. */
export class LosesAnswers implements Proposer {
  readonly #replica: Proposer;
  lossCount: number;
  /** Called after an answer was lost. */
  onLost: () => Promise<unknown> = async () => {};
  attemptCount = 0;

  constructor(replica: Proposer, lossCount = 0) {
    this.#replica = replica;
    this.lossCount = lossCount;
  }

  async propose(command: Uint8Array, options?: CallOptions): ReturnType<Proposer["propose"]> {
    this.attemptCount += 1;
    const applied = await this.#replica.propose(command, options);
    if (this.lossCount === 0) return applied;
    this.lossCount -= 1;
    await this.onLost();
    throw new RaftError("leadership_lost", "the answer was lost");
  }
}
