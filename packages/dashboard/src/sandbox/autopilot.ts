import {
  describeMessage,
  type Message,
  type NodeId,
  none,
  SeededRandom,
  unreachable,
} from "@quorate/core";
import type { Stage, Step } from "@quorate/sim";
import type { Packet, Recording } from "../runs/recording.ts";
import type { Edit } from "../runs/run.ts";
import { leaderIn } from "../scene/facts.ts";
import { recordedStepOf, type StageRecorder } from "./stage-recorder.ts";

/** How long a message travels at least, and by how much links differ. */
const travelMin = 130;
const travelSpread = 41;
/** By how much a message is delayed: half of the shortest election timeout. */
const delay = 500;
/** How many ticks pass between the writes of the steady client. */
const writeTicks = 8;
/** Commands have numbers from here on, apart from those of scenarios and seeds. */
const firstCommand = 2 ** 31;

/**
 * A world in which only time passes: clocks tick, messages arrive, and hosts work at once. All that it does
 * next follows from the end of the recording, so it can take over any run at any position, and the same edits
 * always give the same run.
 */
export class Autopilot {
  readonly #recorder: StageRecorder;
  readonly #recording: Recording;
  readonly #stage: Stage;
  /** The messages that will arrive, in the order of their ids. */
  readonly #packets: Set<Packet>;
  /** The time between two ticks: an election timeout leaves time for a few round trips. */
  readonly #tickTime: number;

  /** Forgets all that `recorder` has recorded after `position`, and goes on from there. */
  constructor(recorder: StageRecorder, position: number, cast: Stage["cast"]) {
    const { stage, packets } = recorder.rewind(position, cast);
    this.#recorder = recorder;
    this.#recording = recorder.recording;
    this.#stage = stage;
    this.#packets = new Set(packets);
    this.#tickTime = Math.max(100, Math.ceil(1000 / (cast.raft.electionTimeoutTicks ?? 10)));
    recorder.onSent = (message) => this.#send(message);
  }

  /** Records the next thing that happens. Throws what a checker throws. */
  advance(): void {
    const { now, hasClient } = this.#recording;
    const { ids } = this.#stage;
    const tickTime = this.#tickTime;
    // No two of these are ever at one time, and they go before a message that is due then.
    const [time, id] = [
      ...ids.map((each) => {
        const offset = Math.floor((tickTime * (each - 1)) / ids.length);
        return [nextAfter(now, tickTime, offset), each] as const;
      }),
      [hasClient ? nextAfter(now, writeTicks * tickTime, tickTime - 1) : Infinity, none] as const,
    ].reduce((first, other) => (other[0] < first[0] ? other : first));
    let due: Packet | undefined;
    for (const packet of this.#packets) if (packet.dueAt < (due?.dueAt ?? time)) due = packet;
    if (due !== undefined) this.#deliver(due);
    else if (id === none) this.#write(time, none, false);
    else this.#tick(time, id);
    this.#recorder.end();
  }

  /** Records what a visitor does. An edit that is not possible here is a step without effect. */
  perform({ act, target }: Edit): void {
    if (act === "client") {
      this.#note(
        target === 0 ? "let the group run without a client" : "start a client that writes",
      );
      this.#recording.hasClient = target !== 0;
    } else if (act === "drop" || act === "delay" || act === "repeat") {
      const packet = this.#recording
        .packetsAt(this.#recording.length)
        .find(({ id }) => id === target);
      if (packet === undefined) this.#note(`${act} a message that is not on its way`);
      else this.#meddle(act, packet);
    } else if (act === "write") {
      this.#write(this.#recording.now, target, true);
    } else if (!this.#stage.ids.includes(target)) {
      this.#note(`${act} n${target}, which does not exist`);
    } else if (act === "cut" || act === "join") {
      this.#connect(target, act === "join");
    } else {
      const step = this.#stepFor(act, target);
      if (step === undefined) this.#note(`${act} n${target}, which is not possible now`);
      else this.#take(this.#recording.now, step, true);
    }
    this.#recorder.end();
  }

  #stepFor(act: "crash" | "start" | "campaign" | "snapshot", node: NodeId): Step | undefined {
    const { isUp, disk, durableAppliedIndex: appliedIndex, maySnapshot } = this.#stage.node(node);
    if (isUp === (act === "start")) return undefined;
    switch (act) {
      case "crash":
        return { kind: act, node, kept: disk.uncertain.length };
      case "start":
        return {
          kind: act,
          node,
          appliedIndex,
          seed: new SeededRandom(this.#recording.length).below(1000),
        };
      case "campaign":
        return { kind: act, node };
      case "snapshot":
        return maySnapshot ? { kind: "compact", node, kept: 0 } : undefined;
      default:
        return unreachable(act);
    }
  }

  #meddle(act: "drop" | "delay" | "repeat", packet: Packet): void {
    const recording = this.#recording;
    const { now } = recording;
    const { message, sentAt, dueAt, isLost } = packet;
    this.#note(`${act} ${describeMessage(message)}`);
    if (act === "repeat") {
      this.#packets.add(recording.copy(packet, now, Math.max(now + travelOf(message), dueAt + 40)));
      return;
    }
    recording.end(packet);
    this.#packets.delete(packet);
    if (act === "drop") return;
    // It goes on from where it is, more slowly.
    const share = Math.min(isLost ? 0.5 : 0.9, (now - sentAt) / (dueAt - sentAt || 1));
    const later = dueAt + delay;
    this.#packets.add(recording.copy(packet, now - (share * (later - now)) / (1 - share), later));
  }

  /** Cuts all links of a node, or heals those to the nodes that are not cut off themselves. */
  #connect(id: NodeId, isJoining: boolean): void {
    const { ids } = this.#stage;
    const others = ids.filter((other) => other !== id);
    const isAlone = (node: NodeId): boolean =>
      ids.every((to) => to === node || this.#isCut(node, to));
    const alone = others.filter(isAlone);
    const apart = !isJoining ? others : alone.length < others.length ? alone : [];
    this.#note(isJoining ? `connect n${id} again` : `cut off n${id}`);
    this.#recording.cuts = [
      ...this.#recording.cuts.filter(({ from, to }) => from !== id && to !== id),
      ...apart.flatMap((other) => [
        { from: id, to: other },
        { from: other, to: id },
      ]),
    ];
  }

  #write(time: number, to: NodeId, isEdit: boolean): void {
    const { nodes, length } = this.#recording;
    const node = to === none ? leaderIn({ nodes })?.id : to;
    if (node === undefined || nodes.find(({ id }) => id === node)?.presence !== "up") {
      const text = to === none ? "a client finds no leader" : `a client cannot reach n${to}`;
      this.#recorder.begin(time, { node: none, cause: "other", text, isEdit });
      return;
    }
    this.#take(time, { kind: "propose", node, command: firstCommand + length, bytes: 4 }, isEdit);
  }

  #tick(time: number, id: NodeId): void {
    const node = this.#stage.node(id);
    if (!node.isUp) {
      this.#recorder.begin(time, { node: id, cause: "tick", text: `n${id} is down` });
      return;
    }
    this.#take(time, { kind: "tick", node: id }, false);
    // A host learns that a snapshot has not arrived; until then, its leader waits.
    for (const { id: peer, kind } of node.status?.progress ?? []) {
      if (kind !== "snapshot" || this.#awaitsSnapshot(id, peer)) continue;
      this.#stage.take({ kind: "report", node: id, peer, ok: false });
      this.#stage.settle(id);
    }
  }

  #awaitsSnapshot(leader: NodeId, peer: NodeId): boolean {
    return [...this.#packets].some(({ message: { kind, from, to } }) =>
      kind === "install-snapshot"
        ? from === leader && to === peer
        : kind === "append-entries-response" && from === peer && to === leader,
    );
  }

  #deliver(packet: Packet): void {
    const { message, dueAt } = packet;
    const { from, to } = message;
    const isHeard = this.#stage.node(to).isUp && !this.#isCut(from, to);
    const step: Step = { kind: "deliver", node: to, message };
    const text = `lost: ${describeMessage(message)}`;
    this.#recorder.begin(
      dueAt,
      isHeard ? recordedStepOf(step) : { node: none, cause: "other", text },
    );
    this.#packets.delete(packet);
    this.#recording.end(packet);
    if (!isHeard) return;
    this.#stage.take(step);
    this.#stage.settle(to);
  }

  #send(message: Message): void {
    const isLost = this.#isCut(message.from, message.to);
    const packet = this.#recording.send(message, this.#recording.now + travelOf(message), isLost);
    if (!isLost) this.#packets.add(packet);
  }

  #take(time: number, step: Step, isEdit: boolean): void {
    this.#recorder.begin(time, { ...recordedStepOf(step), isEdit });
    const answer = this.#stage.take(step);
    if (answer !== undefined && answer !== "done") this.#recorder.remark(` -> refused: ${answer}`);
    this.#stage.settle(step.node);
  }

  #note(text: string): void {
    this.#recorder.begin(this.#recording.now, { node: none, cause: "other", text, isEdit: true });
  }

  #isCut(from: NodeId, to: NodeId): boolean {
    return this.#recording.cuts.some((cut) => cut.from === from && cut.to === to);
  }
}

/** Each link has a length of its own, and keeps its messages in order. */
function travelOf({ from, to }: Message): number {
  return travelMin + ((17 * from * to + 7 * (from + to)) % travelSpread);
}

/** The first time after `now` that is `offset` more than a multiple of `period`. */
function nextAfter(now: number, period: number, offset: number): number {
  return offset + period * (Math.floor((now - offset) / period) + 1);
}
