import {
  type AppendEntries,
  type AppendEntriesResponse,
  type Heartbeat,
  type LogIndex,
  type NodeId,
  none,
  type Ready,
  type RequestVote,
  type RequestVoteResponse,
  type Status,
} from "@quorate/core";
import {
  isRequest,
  isSpoken,
  messageEventName,
  type Numbering,
  type TlaSpoken,
  type View,
} from "./numbering.ts";
import { newPlace, type TraceBuffer, type Place } from "./trace-buffer.ts";
import type { Copy, MessageBag, ReadyMark } from "./message-bag.ts";
import type { TlaEventName, TlaMessage } from "./event.ts";
import type { AnswerKind, TracedNode } from "./traced-node.ts";

/** A message from a node to itself. */
type OwnMessage = RequestVoteResponse | AppendEntriesResponse;

type Answer = Exclude<TlaSpoken, RequestVote | AppendEntries | Heartbeat>;

/** Writes what nodes do, in the terms of the specification. */
export class TraceWriter {
  readonly #numbering: Numbering;
  readonly #buffer: TraceBuffer;
  readonly #bag: MessageBag;

  constructor(numbering: Numbering, buffer: TraceBuffer, bag: MessageBag) {
    this.#numbering = numbering;
    this.#buffer = buffer;
    this.#bag = bag;
  }

  /** A node starts for the first time. */
  writeBootstrap(id: NodeId): void {
    for (const event of this.#numbering.bootstrap(id)) this.#buffer.put(newPlace(event, 1));
  }

  /** A node starts again. */
  writeRestart(status: Status): void {
    this.#add("InitState", status);
  }

  /** A node took a step by itself, or because of something that the specification does not know. */
  writeStep(node: TracedNode, before: Status, after: Status): void {
    if (after.role === "candidate" && after.term > before.term) this.#writeCampaign(node, after);
    else this.#writeChange(node, before, after);
  }

  /** A node received a message; `copy` is the message in the specification. */
  writeReceived(
    node: TracedNode,
    step: { readonly before: Status; readonly after: Status },
    message: TlaSpoken,
    copy: Copy,
  ): void {
    const { before, after } = step;
    this.#add(messageEventName("Receive", copy.message), before, copy.message);
    if (isRequest(message)) node.owe(answerKind(message, before), message.from, after.term);
    if (message.kind === "append-entries-response" && message.term === after.term) {
      node.heard.add(message.from);
    }
    // A new term comes before everything that the message causes in it.
    if (after.term > before.term) this.#add("BecomeFollower", followerView(before, after));
    else this.#writeChange(node, before, after);
  }

  /** Records the current moment if the node could send heartbeats now that it could not send before. */
  keepMoment(node: TracedNode): void {
    if (!node.hasNewMoment) return;
    const place = newPlace(undefined, 0);
    this.#buffer.put(place);
    node.keepMoment(place);
  }

  /**
   * A host took a Ready. Returns undefined, or the reason why the Ready is impossible in the specification.
   */
  writeReady(node: TracedNode, ready: Ready): string | undefined {
    const place = newPlace(this.#numbering.event("Ready", node.status), 0);
    const mark: ReadyMark = { place, durable: node.durable, isNeeded: false };
    for (const message of [...ready.messages, ...ready.messagesAfterPersist]) {
      if (!isSpoken(message)) continue;
      const isKnown = this.#writeSend(node, message, mark);
      if (!isKnown) return `node ${node.id} sends a heartbeat that no leader would`;
    }
    for (const { message, told } of node.selfMessages) {
      this.#bag.send(message, { message: told, mark, sending: undefined });
    }
    this.#buffer.put(place);
    node.takeReady(mark);
    return undefined;
  }

  /** A candidate's vote for itself is durable. It is counted now, unless it already was. */
  writeOwnVote(node: TracedNode): void {
    const { status } = node;
    if (status.role !== "candidate" || node.hasOwnVote) return;
    node.hasOwnVote = true;
    this.#receiveOwn(status, ownVote(status));
  }

  #writeCampaign(node: TracedNode, after: Status): void {
    node.hasOwnVote = false;
    this.#add("BecomeCandidate", after);
    const { id: from, term, last } = after;
    for (const to of after.voters) {
      if (to === from) {
        this.#writeSelfMessage(node, after, ownVote(after));
        continue;
      }
      const told = this.#numbering.message({ kind: "request-vote", from, to, term, last });
      node.keepVoteRequest(to, term, this.#add("SendRequestVoteRequest", after, told));
    }
  }

  /** Writes changes of the role, the log and the commit index within a term, in this order. */
  #writeChange(node: TracedNode, before: Status, after: Status): void {
    if (after.role === "leader") this.#writeLeading(node, before, after);
    else if (before.role !== "follower" && after.role === "follower") {
      this.#add("BecomeFollower", followerView(before, after));
    }
  }

  #writeLeading(node: TracedNode, before: Status, after: Status): void {
    const view = { ...after, last: before.last, commitIndex: before.commitIndex };
    if (before.role !== "leader") {
      this.writeOwnVote(node);
      node.heard = new Set();
      this.#add("BecomeLeader", view);
    }
    for (let index = before.last.index; index < after.last.index; index++) {
      this.#add("Replicate", { ...view, last: { term: after.term, index } });
    }
    const grown = { ...view, last: after.last };
    if (after.last.index > before.last.index) {
      this.#writeSelfMessage(node, grown, ownAck(after, after.last.index));
    }
    if (after.persistedIndex > before.persistedIndex) {
      this.#receiveOwn(grown, ownAck(after, after.persistedIndex));
    }
    if (after.commitIndex > before.commitIndex) this.#add("Commit", after);
  }

  /** A node sends a message to itself: in the specification, that is a message like any other. */
  #writeSelfMessage(node: TracedNode, view: View, message: OwnMessage): void {
    const told = this.#numbering.message(message);
    this.#add(messageEventName("Send", told), view, told);
    node.selfMessages.push({ message, told });
  }

  /** A node's message to itself takes effect, if there was one: not for entries of an earlier leader. */
  #receiveOwn(view: View, message: OwnMessage): void {
    const copy = this.#bag.take(message);
    if (copy === undefined) return;
    this.#add(messageEventName("Receive", copy.message), view, copy.message);
  }

  /** A Ready contains `message`. Returns false if the node cannot have created it. */
  #writeSend(node: TracedNode, message: TlaSpoken, mark: ReadyMark): boolean {
    switch (message.kind) {
      case "heartbeat":
        return this.#writeHeartbeat(node, message, mark);
      case "request-vote":
        this.#bag.send(message, {
          message: this.#numbering.message(message),
          mark,
          sending: node.voteRequest(message.to, message.term),
        });
        return true;
      case "append-entries":
        this.#send(node, message, this.#numbering.message(message), mark);
        return true;
      default:
        this.#writeAnswer(node, message, mark);
        return true;
    }
  }

  /** Writes an answer, unless the specification never saw the request. */
  #writeAnswer(node: TracedNode, message: Answer, mark: ReadyMark): void {
    if (message.kind === "heartbeat-response") {
      if (node.pay("heartbeat", message)) {
        this.#send(node, message, this.#numbering.message(message), mark);
      } else if (node.pay("stale", message)) {
        this.#send(node, message, this.#numbering.staleAnswer(message), mark);
      }
      return;
    }
    const kind = message.kind === "request-vote-response" ? "vote" : "append";
    if (node.pay(kind, message)) {
      this.#send(node, message, this.#numbering.message(message), mark);
    }
  }

  /** A heartbeat is written where it was created, because its commit index was right at that point. */
  #writeHeartbeat(node: TracedNode, message: Heartbeat, mark: ReadyMark): boolean {
    const moment = node.moments.findLast(({ status }) => wouldSay(status, message));
    if (moment === undefined) return false;
    const { place, status, heard } = moment;
    // The specification knows nothing about followers that have not answered yet, not even that they have the
    // start of the log.
    const commit = heard.has(message.to) ? this.#numbering.index(message.commitIndex) : 0;
    const told = this.#numbering.heartbeat(message, commit);
    const sending = newPlace(this.#numbering.event("SendAppendEntriesRequest", status, told), 1);
    place.inner.push(sending);
    this.#bag.send(message, { message: told, mark, sending });
    return true;
  }

  #send(node: TracedNode, message: TlaSpoken, told: TlaMessage, mark: ReadyMark): void {
    const sending = this.#add(messageEventName("Send", told), node.status, told);
    this.#bag.send(message, { message: told, mark, sending });
  }

  #add(name: TlaEventName, view: View, told?: TlaMessage): Place {
    const place = newPlace(this.#numbering.event(name, view, told), 1);
    this.#buffer.put(place);
    return place;
  }
}

function answerKind(message: TlaSpoken, before: Status): AnswerKind {
  if (message.kind === "request-vote") return "vote";
  if (message.term < before.term) return "stale";
  return message.kind === "heartbeat" ? "heartbeat" : "append";
}

/** Whether a leader with this status would send `message` as a heartbeat. */
function wouldSay(status: Status, { to, term, commitIndex }: Heartbeat): boolean {
  const matchIndex = status.progress.find(({ id }) => id === to)?.matchIndex ?? 0;
  return status.term === term && Math.min(status.commitIndex, matchIndex) === commitIndex;
}

/** The node after it became a follower, and before it did anything as one. */
function followerView(before: Status, after: Status): View {
  const vote = after.term > before.term ? none : after.vote;
  return { ...after, vote, last: before.last, commitIndex: before.commitIndex };
}

function ownVote({ id, term }: Status): OwnMessage {
  return { kind: "request-vote-response", from: id, to: id, term, granted: true };
}

function ownAck({ id, term }: Status, matchIndex: LogIndex): OwnMessage {
  return { kind: "append-entries-response", from: id, to: id, term, matchIndex };
}
