import {
  describeMessage,
  type Message,
  type NodeId,
  none,
  SeededRandom,
  unreachable,
} from "@quorate/core";
import type { Stage, Step } from "@quorate/sim";
import type { Packet, Reel } from "../runs/reel.ts";
import type { Edit } from "../runs/run.ts";
import { leaderIn } from "../scene/facts.ts";
import { beatOf, type Camera } from "./camera.ts";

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
 * next follows from the end of the reel, so it can take over any run at any position, and the same edits
 * always give the same run.
 */
export class Autopilot {
  readonly #camera: Camera;
  readonly #reel: Reel;
  readonly #stage: Stage;
  /** The messages that will arrive, in the order of their ids. */
  readonly #packets: Set<Packet>;
  /** The time between two ticks: an election timeout leaves room for a few round trips. */
  readonly #tickTime: number;

  /** Forgets all that `camera` has filmed after `position`, and goes on from there. */
  constructor(camera: Camera, position: number, cast: Stage["cast"]) {
    const { stage, packets } = camera.rewind(position, cast);
    this.#camera = camera;
    this.#reel = camera.reel;
    this.#stage = stage;
    this.#packets = new Set(packets);
    this.#tickTime = Math.max(100, Math.ceil(1000 / (cast.raft.electionTimeoutTicks ?? 10)));
    camera.onSent = (message) => this.#send(message);
  }

  /** Films the next thing that happens. Throws what a checker throws. */
  advance(): void {
    const { now, hasClient } = this.#reel;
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
    this.#camera.end();
  }

  /** Films what a visitor does. An edit that is not possible here is a step without effect. */
  perform({ act, target }: Edit): void {
    if (act === "client") {
      this.#note(
        target === 0 ? "let the group run without a client" : "start a client that writes",
      );
      this.#reel.hasClient = target !== 0;
    } else if (act === "drop" || act === "delay" || act === "repeat") {
      const packet = this.#reel.packetsAt(this.#reel.length).find(({ id }) => id === target);
      if (packet === undefined) this.#note(`${act} a message that is not on its way`);
      else this.#meddle(act, packet);
    } else if (act === "write") {
      this.#write(this.#reel.now, target, true);
    } else if (!this.#stage.ids.includes(target)) {
      this.#note(`${act} n${target}, which does not exist`);
    } else if (act === "cut" || act === "join") {
      this.#connect(target, act === "join");
    } else {
      const step = this.#stepFor(act, target);
      if (step === undefined) this.#note(`${act} n${target}, which is not possible now`);
      else this.#take(this.#reel.now, step, true);
    }
    this.#camera.end();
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
          seed: new SeededRandom(this.#reel.length).below(1000),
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
    const reel = this.#reel;
    const { now } = reel;
    const { message, sentAt, dueAt, isLost } = packet;
    this.#note(`${act} ${describeMessage(message)}`);
    if (act === "repeat") {
      this.#packets.add(reel.copy(packet, now, Math.max(now + travelOf(message), dueAt + 40)));
      return;
    }
    reel.end(packet);
    this.#packets.delete(packet);
    if (act === "drop") return;
    // It goes on from where it is, more slowly.
    const share = Math.min(isLost ? 0.5 : 0.9, (now - sentAt) / (dueAt - sentAt || 1));
    const later = dueAt + delay;
    this.#packets.add(reel.copy(packet, now - (share * (later - now)) / (1 - share), later));
  }

  /** Cuts all links of a node, or mends those to the nodes that are not cut off themselves. */
  #connect(id: NodeId, isJoining: boolean): void {
    const { ids } = this.#stage;
    const others = ids.filter((other) => other !== id);
    const isAlone = (node: NodeId): boolean =>
      ids.every((to) => to === node || this.#isCut(node, to));
    const alone = others.filter(isAlone);
    const apart = !isJoining ? others : alone.length < others.length ? alone : [];
    this.#note(isJoining ? `connect n${id} again` : `cut off n${id}`);
    this.#reel.cuts = [
      ...this.#reel.cuts.filter(({ from, to }) => from !== id && to !== id),
      ...apart.flatMap((other) => [
        { from: id, to: other },
        { from: other, to: id },
      ]),
    ];
  }

  #write(time: number, to: NodeId, isEdit: boolean): void {
    const { nodes, length } = this.#reel;
    const node = to === none ? leaderIn({ nodes })?.id : to;
    if (node === undefined || nodes.find(({ id }) => id === node)?.presence !== "up") {
      const text = to === none ? "a client finds no leader" : `a client cannot reach n${to}`;
      this.#camera.begin(time, { node: none, cause: "other", text, isEdit });
      return;
    }
    this.#take(time, { kind: "propose", node, command: firstCommand + length, bytes: 4 }, isEdit);
  }

  #tick(time: number, id: NodeId): void {
    const node = this.#stage.node(id);
    if (!node.isUp) {
      this.#camera.begin(time, { node: id, cause: "tick", text: `n${id} is down` });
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
    this.#camera.begin(dueAt, isHeard ? beatOf(step) : { node: none, cause: "other", text });
    this.#packets.delete(packet);
    this.#reel.end(packet);
    if (!isHeard) return;
    this.#stage.take(step);
    this.#stage.settle(to);
  }

  #send(message: Message): void {
    const isLost = this.#isCut(message.from, message.to);
    const packet = this.#reel.send(message, this.#reel.now + travelOf(message), isLost);
    if (!isLost) this.#packets.add(packet);
  }

  #take(time: number, step: Step, isEdit: boolean): void {
    this.#camera.begin(time, { ...beatOf(step), isEdit });
    const answer = this.#stage.take(step);
    if (answer !== undefined && answer !== "done") this.#camera.remark(` -> refused: ${answer}`);
    this.#stage.settle(step.node);
  }

  #note(text: string): void {
    this.#camera.begin(this.#reel.now, { node: none, cause: "other", text, isEdit: true });
  }

  #isCut(from: NodeId, to: NodeId): boolean {
    return this.#reel.cuts.some((cut) => cut.from === from && cut.to === to);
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
