import { type NodeId, none, RaftError, RaftNode, type RaftOptions } from "@quorate/core";
import { parseChange, type Step } from "../stage/step.ts";
import { type Flaw, flaws } from "../plan/flaw.ts";
import { messageKinds } from "../engine/message-kind.ts";
import type { Door, MachineKind } from "../plan/plan.ts";
import {
  type Convergence,
  type Delivery,
  type Line,
  type Scenario,
  usualDelayMax,
} from "./scenario.ts";
import type { Host } from "../stage/host.ts";
import { ScenarioError, LineParser } from "../engine/line-parser.ts";

// In a scenario of the core, messages that no line delivers are lost. A message is identified by its text,
// or else is the last of its kind on that link, and an impossible line does nothing. So lines can be
// removed independently. With `host auto`, hosts do all pending work after each line. `converge n1 n2
// seed=1` heals these nodes, and requires progress. A file with anything meaningless in it is refused.

/** The maximum number of lines in a scenario, where each tick counts as one, and of nodes. */
const lineCountMax = 1_000_000;
const nodeCountMax = 99;

/** The maximum size of a command in bytes, and the maximum number of a command. */
const commandBytesMax = 2 ** 24;
const commandNumberMax = 2 ** 32 - 1;

/** The maximum time that a message may travel, in units: with more, nothing ever converges. */
const delayUnitsMax = 10_000;

const doors: readonly Door[] = ["simple", "pipelined"];
const machines: readonly MachineKind[] = ["memory", "durable"];

/** Parses the output of `printScenario`. Throws `ScenarioError`. */
export function parseScenario(text: string): Scenario {
  const head = new Head();
  const comments: string[] = [];
  const lines: Line[] = [];
  const blocks: { readonly before: number; readonly rows: string[] }[] = [];
  let isInBlock = false;
  const rows = text.split("\n");
  for (const [offset, row] of rows.entries()) {
    const words = new LineParser(row, offset + 1);
    if (words.verb === "#") {
      comments.push(words.text);
      if (!isInBlock) blocks.push({ before: lines.length, rows: [] });
      blocks.at(-1)?.rows.push(words.text);
    } else if (head.take(words, lines.length > 0)) {
      // The comments so far belong to the head.
      blocks.length = 0;
    } else if (words.verb !== "") {
      for (const line of parseLine(words, head.hosts.length)) lines.push(line);
      if (lines.length > lineCountMax) words.fail(`more than ${lineCountMax} steps`);
    }
    isInBlock = words.verb === "#";
  }
  const notes = blocks.map((block) => {
    return { before: block.before, text: block.rows.join(" ").replaceAll(/\s+/g, " ").trim() };
  });
  return { comments, ...head.end(rows.length), lines, ...(notes.length > 0 ? { notes } : {}) };
}

/** Everything before the first step: who takes part, and how. */
class Head {
  readonly hosts: Host[] = [];
  #raft: RaftOptions = {};
  #flaw: Flaw = "none";
  #auto = false;
  #expect: string | undefined;
  readonly #said = new Set<string>();

  /** Parses a line if it belongs to the head, which ends once the play `hasBegun`. */
  take(words: LineParser, hasBegun: boolean): boolean {
    const { verb } = words;
    switch (verb) {
      case "level":
        words.oneOf(["core"]);
        break;
      case "raft":
        this.#raft = parseOptions(words);
        break;
      case "node":
        this.#addHost(words);
        break;
      case "flaw":
        this.#flaw = words.oneOf(flaws);
        break;
      case "host":
        this.#auto = words.oneOf(["auto"]) === "auto";
        break;
      case "expect":
        this.#expect = words.text;
        break;
      default:
        return false;
    }
    if (verb !== "expect") words.end();
    if (hasBegun) words.fail(`${verb} stands before the first step`);
    if (verb !== "node" && this.#said.has(verb)) words.fail(`${verb} is said twice`);
    this.#said.add(verb);
    return true;
  }

  #addHost(words: LineParser): void {
    const count = this.hosts.length + 1;
    if (words.node() !== count) words.fail("nodes are numbered from n1 on");
    if (count > nodeCountMax) words.fail(`more than ${nodeCountMax} nodes`);
    const [door, machine] = [words.oneOf(doors), words.oneOf(machines)];
    this.hosts.push({ door, machine, joins: words.maybe("joins") });
  }

  /** Returns what was read, if nothing required is missing. `line` is the last line of the text. */
  end(line: number): Pick<Scenario, "cast" | "auto" | "expect"> {
    const expect = this.#expect ?? "";
    if (this.hosts.length === 0) throw new ScenarioError(line, "a scenario names its nodes");
    if (expect === "") throw new ScenarioError(line, "a scenario says what it expects");
    const cast = { hosts: this.hosts, raft: this.#raft, flaw: this.#flaw };
    return { cast, auto: this.#auto, expect };
  }
}

/** The options that a scenario may set: all except those that are set anew at every start. */
const optionNames: Readonly<
  Record<Exclude<keyof RaftOptions, "seed" | "storage" | "appliedIndex" | "applied" | "join">, true>
> = {
  electionTimeoutTicks: true,
  heartbeatTicks: true,
  preVote: true,
  checkQuorum: true,
  leaseReads: true,
  campaignDelayTicks: true,
  forwardProposals: true,
  holdMessages: true,
  commandBytesMax: true,
  messageBytesMax: true,
  applyBytesMax: true,
  uncommittedBytesMax: true,
  inflightCountMax: true,
  inflightBytesMax: true,
  pendingReadCountMax: true,
};

function parseOptions(words: LineParser): RaftOptions {
  const options: Record<string, number | boolean> = {};
  for (const [name, value] of words.pairs()) {
    if (!Object.hasOwn(optionNames, name)) words.fail(`there is no option ${name}`);
    if (Object.hasOwn(options, name)) words.fail(`${name} is said twice`);
    if (!/^(\d+|true|false)$/.test(value)) words.fail(`not an option: ${name}=${value}`);
    options[name] = value === "true" || (value !== "false" && Number(value));
  }
  try {
    // The node decides whether the values are valid, and compatible with each other.
    const node = new RaftNode(1, [], options);
    node.check();
  } catch (error) {
    words.fail(error instanceof RaftError ? error.message : String(error));
  }
  return options;
}

/** Checks that a node takes part, and returns its id. */
type Known = (id: NodeId) => NodeId;

function parseLine(words: LineParser, nodeCount: number): readonly Line[] {
  const known = (id: NodeId): NodeId => {
    if (id < 1 || id > nodeCount) words.fail(`there is no node n${id}`);
    return id;
  };
  if (words.verb === "deliver") return [parseDelivery(words, known)];
  if (words.verb === "converge") return [parseConvergence(words, known)];
  const step = parseStep(words, known);
  const count =
    step.kind === "tick" ? words.number("count", { fallback: 1, most: lineCountMax }) : 1;
  words.end();
  return Array.from({ length: count }, () => step);
}

function parseStep(words: LineParser, known: Known): Exclude<Step, { readonly kind: "deliver" }> {
  const kind = words.verb;
  switch (kind) {
    case "tick":
    case "campaign":
    case "discard":
    case "step-down":
    case "forget-leader":
      return { kind, node: known(words.node()) };
    case "read":
      return {
        kind,
        node: known(words.node()),
        ...(words.maybe("in-term") && { namesTerm: true }),
      };
    case "ready":
      return { kind, node: known(words.node()), ...(words.maybe("notify") && { notifies: true }) };
    case "start": {
      const node = known(words.node());
      const appliedIndex = words.number("applied", { fallback: 0 });
      const isSeedless = words.number("seedless", { fallback: 0 }) > 0;
      return {
        kind,
        node,
        seed: words.number("seed"),
        appliedIndex,
        ...(isSeedless && { isSeedless }),
      };
    }
    case "crash":
      return { kind, node: known(words.node()), kept: words.number("kept", { fallback: 0 }) };
    case "unreachable":
      return { kind, node: known(words.node()), peer: known(words.node()) };
    case "propose": {
      const node = known(words.node());
      const command = words.number("command", { most: commandNumberMax });
      const bytes = words.number("bytes", { fallback: 4, most: commandBytesMax });
      return { kind, node, command, bytes };
    }
    case "persist":
      return { kind, node: known(words.node()), count: countOf(words), each: words.maybe("each") };
    case "lie":
    case "apply":
      return { kind, node: known(words.node()), count: countOf(words) };
    case "compact":
      return { kind, node: known(words.node()), kept: words.number("kept", { fallback: 0 }) };
    case "report": {
      const [node, peer] = [known(words.node()), known(words.node())];
      return { kind, node, peer, ok: words.oneOf(["ok", "failed"]) === "ok" };
    }
    case "change":
      return { kind, node: known(words.node()), change: parseChange(words, known) };
    case "transfer": {
      const node = known(words.node());
      return { kind, node, to: words.hasNode ? known(words.node()) : none };
    }
    default:
      return words.fail(`unknown: ${kind}`);
  }
}

function countOf(words: LineParser): number {
  return Math.max(1, words.number("count", { fallback: 1 }));
}

function parseDelivery(words: LineParser, known: Known): Delivery {
  const { text } = words;
  const from = known(words.node());
  words.oneOf(["->"]);
  const node = known(words.node());
  return { kind: "deliver", from, node, message: words.oneOf(messageKinds), text };
}

function parseConvergence(words: LineParser, known: Known): Convergence {
  const node = known(words.node());
  const members = [node];
  while (words.hasNode) members.push(known(words.node()));
  if (new Set(members).size < members.length) words.fail("a member is named twice");
  const bridge = words.number("bridge", { fallback: none });
  const isMember = bridge === none || members.includes(bridge);
  if (!isMember) words.fail(`the bridge n${bridge} is no member`);
  const seed = words.number("seed", { fallback: 1 });
  const delayMax = words.number("delay", { fallback: usualDelayMax, most: delayUnitsMax });
  words.end();
  return { kind: "converge", node, members, bridge, seed, delayMax };
}

/** Whether `text` is a scenario for `playWhole`, and not for `parseScenario`: it has a line `level whole`. */
export function isWholeScenario(text: string): boolean {
  return text.split("\n").some((line) => /^level whole(\s+#|$)/.test(line.trim()));
}
