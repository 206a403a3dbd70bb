import { assert, isSafe, type NodeId, shown } from "@quorate/core";
import type { FrameFate, Link } from "../ports/network-deps.ts";
import { type Rot, rotParts } from "../ports/rot.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import { wishIn } from "../plan/wish-text.ts";
import type { Operation } from "./operation.ts";

// Replicas are asynchronous, but their runs are deterministic: after each event only promise jobs run, for
// a fixed number of rounds, in the order that ECMAScript defines.

/** How a process ends: by itself, leaving the kernel and its caches intact, or in a power failure. */
export type CrashKind = "kill" | "power";

/** What an armed disk does at its next write, sync or similar call. */
export type TrapKind =
  /** The call fails, as with an input/output error. */
  | "fail"
  /** The process ends before the call takes effect, or after that but before it is reported. */
  | "kill-before"
  | "kill-after"
  | "power-before"
  | "power-after";

/** The calls for which a trap can wait. */
export type TrappedCall = "any" | "write" | "sync" | "create" | "rename" | "sync-directory";

/**
 * Something that happens in a world at a certain time, with all choices made. `forMs` is how long it lasts
 * before it is undone, and `downMs` is how long a node stays down.
 */
export type WorldEvent =
  /** In a power failure, `survivePerMille` of the unsynced data survives. */
  | {
      readonly kind: "crash";
      readonly node: NodeId;
      readonly how: CrashKind;
      readonly survivePerMille: number;
      readonly downMs: number;
    }
  /** The node is stopped cleanly, and starts again. */
  | { readonly kind: "close"; readonly node: NodeId; readonly downMs: number }
  | { readonly kind: "pause"; readonly node: NodeId; readonly forMs: number }
  /** The machine is suspended: its monotonic clock stops, too, but the time of day continues. */
  | { readonly kind: "suspend"; readonly node: NodeId; readonly forMs: number }
  /** Somebody sets the time of day one hour back or ahead. */
  | { readonly kind: "set-wall"; readonly node: NodeId; readonly ahead: number }
  /** A node that is not a founder starts, to join the group, unless it is already running. */
  | { readonly kind: "join"; readonly node: NodeId }
  /** The state of the node is altered without any command; see `App.stray`. */
  | { readonly kind: "stray"; readonly node: NodeId }
  | Operation
  | {
      readonly kind: "clock-rate";
      readonly node: NodeId;
      readonly perMille: number;
      readonly forMs: number;
    }
  | { readonly kind: "clock-jump"; readonly node: NodeId; readonly byMs: number }
  | {
      readonly kind: "slow-disk";
      readonly node: NodeId;
      readonly factor: number;
      readonly forMs: number;
    }
  /** The disk reports nothing until the time is over. */
  | { readonly kind: "stuck-disk"; readonly node: NodeId; readonly forMs: number }
  /**
   * The disk has only `roomBytes` of free space. Later the space returns, `stepBytes` at a time; 0 for all at once.
   * Both names are keys of stored scenarios.
   */
  | {
      readonly kind: "full-disk";
      readonly node: NodeId;
      readonly forMs: number;
      readonly roomBytes: number;
      readonly stepBytes: number;
    }
  /** The `trap` springs at such a call, after `skip` others. */
  | {
      readonly kind: "trap";
      readonly node: NodeId;
      readonly call: TrappedCall;
      readonly skip: number;
      readonly trap: TrapKind;
      readonly downMs: number;
      /** If set, the trap fails not one call, but `perMille` of all calls for this long. @internal */
      readonly forMs?: number;
      /** @internal */
      readonly perMille?: number;
      /** 1 if it then fails only the calls that need a file descriptor, else 0. @internal */
      readonly descriptors?: number;
    }
  /** Some durable data is damaged. If the node is running, it loses its power first. */
  | ({ readonly kind: "rot"; readonly node: NodeId; readonly downMs: number } & Rot)
  /** The node returns with an empty disk. */
  | { readonly kind: "wipe"; readonly node: NodeId; readonly downMs: number }
  /** The node returns with the log of a group of its own, which has the same name. */
  | { readonly kind: "begin-alone"; readonly node: NodeId }
  | { readonly kind: "cut"; readonly links: readonly Link[]; readonly forMs: number }
  | { readonly kind: "clog"; readonly links: readonly Link[]; readonly forMs: number }
  | { readonly kind: "reset"; readonly links: readonly Link[] }
  /** A client of the store begins at a node; the number determines what it does. */
  | { readonly kind: "errand"; readonly node: NodeId; readonly number: number }
  /** Client `client` makes the call with this `number` to a node; the number determines the request. */
  | {
      readonly kind: "call";
      readonly client: number;
      readonly node: NodeId;
      readonly number: number;
      /** The timeout of the call in milliseconds, or 0 for the default. */
      readonly timeoutMs: number;
      /** After how many milliseconds the client aborts the call, or 0 for never. */
      readonly abortMs: number;
    };

/** A single choice that makes a run differ from a calm one. */
export type Decision =
  | { readonly kind: "at"; readonly at: Microseconds; readonly what: WorldEvent }
  /** The fate of a link's frame with this `number`. */
  | {
      readonly kind: "frame";
      readonly link: Link;
      readonly number: number;
      readonly fate: FrameFate;
    };

/** A decision as one line, which `parseDecision` can parse. */
export function formatDecision(decision: Decision): string {
  if (decision.kind === "frame") {
    const { link, number, fate } = decision;
    const late = fate.kind === "lost" ? "" : ` late=${fate.late}us`;
    return `frame ${formatLink(link)} number=${number} ${fate.kind}${late}`;
  }
  const { kind, ...fields } = decision.what;
  const words = Object.entries<unknown>(fields)
    .filter(([name, value]) => name !== "links" && !(untoldIfNone.has(name) && value === 0))
    .map(([name, value]) => ` ${name}=${String(value)}`);
  const links = "links" in fields ? ` links=${fields.links.map(formatLink).join(",")}` : "";
  return `@${decision.at / usPerMs}ms ${kind}${links}${words.join("")}`;
}

/** Fields that are omitted if they are 0. */
const untoldIfNone: ReadonlySet<string> = new Set(["abortMs", "roomBytes", "stepBytes"]);

/** Parses a decision from one line. Throws `SyntaxError` with an explanation. */
export function parseDecision(line: string): Decision {
  const [head = "", ...rest] = line.split(" ");
  if (head === "frame") return parseFrame(line, rest);
  const at = /^@(\d+(?:\.\d+)?)ms$/.exec(head)?.[1];
  if (at === undefined) throw new SyntaxError(`this is no decision: ${shown(line)}`);
  const [kind = "", ...words] = rest;
  const fields = new Fields(line, words);
  return { kind: "at", at: Math.round(Number(at) * usPerMs), what: parseEvent(kind, fields) };
}

function parseFrame(
  line: string,
  [link = "", number = "", kind, late]: readonly string[],
): Decision {
  const fields = new Fields(line, [`link=${link}`, number, ...(late === undefined ? [] : [late])]);
  const [where] = fields.links("link");
  assert(where !== undefined, "a list of links has one at least");
  const frame = { kind: "frame", link: where, number: fields.number("number") } as const;
  if (kind === "lost") return { ...frame, fate: { kind } };
  if (kind === "late" || kind === "twice") {
    return { ...frame, fate: { kind, late: fields.number("late", "us") } };
  }
  throw fields.error(`${shown(kind ?? "")} befalls no frame`);
}

function parseTrap(fields: Fields): WorldEvent {
  const trap = {
    kind: "trap",
    node: fields.number("node"),
    call: fields.word("call", trappedCalls),
    skip: fields.number("skip"),
    trap: fields.word("trap", trapKinds),
    downMs: fields.number("downMs"),
  } as const;
  const forMs = fields.number("forMs", "", 0);
  if (forMs === 0) return trap;
  const [perMille, descriptors] = [fields.number("perMille"), fields.number("descriptors")];
  return { ...trap, forMs, perMille, descriptors };
}

function parseEvent(kind: string, fields: Fields): WorldEvent {
  const node = (): NodeId => fields.number("node");
  const forMs = (): number => fields.number("forMs");
  const downMs = (): number => fields.number("downMs");
  switch (kind) {
    case "crash": {
      const how = fields.word("how", crashKinds);
      const survivePerMille = fields.number("survivePerMille");
      return { kind, node: node(), how, survivePerMille, downMs: downMs() };
    }
    case "close":
    case "wipe":
      return { kind, node: node(), downMs: downMs() };
    case "pause":
    case "suspend":
    case "stuck-disk":
      return { kind, node: node(), forMs: forMs() };
    case "full-disk": {
      const roomBytes = fields.number("roomBytes", "", 0);
      const stepBytes = fields.number("stepBytes", "", 0);
      return { kind, node: node(), forMs: forMs(), roomBytes, stepBytes };
    }
    case "set-wall":
      return { kind, node: node(), ahead: fields.number("ahead") };
    case "join":
    case "stray":
    case "begin-alone":
      return { kind, node: node() };
    case "change":
    case "transfer":
    case "snapshot":
      return operationIn(kind, fields);
    case "clock-rate":
      return { kind, node: node(), perMille: fields.number("perMille"), forMs: forMs() };
    case "clock-jump":
      return { kind, node: node(), byMs: fields.number("byMs") };
    case "slow-disk":
      return { kind, node: node(), factor: fields.number("factor"), forMs: forMs() };
    case "trap":
      return parseTrap(fields);
    case "rot": {
      const part = fields.word("part", rotParts);
      const [perMillion, bit] = [fields.number("perMillion"), fields.number("bit")];
      const bytes = fields.number("bytes");
      return { kind, node: node(), part, perMillion, bit, bytes, downMs: downMs() };
    }
    case "cut":
    case "clog":
      return { kind, links: fields.links("links"), forMs: forMs() };
    case "reset":
      return { kind, links: fields.links("links") };
    case "errand":
      return { kind, node: node(), number: fields.number("number") };
    case "call": {
      const timeoutMs = fields.number("timeoutMs");
      const number = fields.number("number");
      const abortMs = fields.number("abortMs", "", 0);
      return { kind, client: fields.number("client"), node: node(), number, timeoutMs, abortMs };
    }
    default:
      throw fields.error(`nothing is called ${shown(kind)}`);
  }
}

function operationIn(kind: Operation["kind"], fields: Fields): Operation {
  const [node, timeoutMs] = [fields.number("node"), fields.number("timeoutMs")];
  switch (kind) {
    case "change": {
      const wish = fields.text("wish");
      wishIn(wish);
      return { kind, node, wish, ifNow: fields.number("ifNow"), timeoutMs };
    }
    case "transfer":
      return { kind, node, to: fields.number("to"), timeoutMs };
    case "snapshot":
      return { kind, node, timeoutMs };
  }
}

const crashKinds: readonly CrashKind[] = ["kill", "power"];

const trapKinds: readonly TrapKind[] = [
  "fail",
  "kill-before",
  "kill-after",
  "power-before",
  "power-after",
];

/** All calls for which a trap can wait. The order must never change, since seeds draw from it. */
export const trappedCalls: readonly TrappedCall[] = [
  "any",
  "write",
  "sync",
  "create",
  "rename",
  "sync-directory",
];

/** The `name=value` words of a line. */
class Fields {
  readonly #line: string;
  readonly #values = new Map<string, string>();

  constructor(line: string, words: readonly string[]) {
    this.#line = line;
    for (const word of words) {
      const cut = word.indexOf("=");
      if (cut < 1) throw this.error(`${shown(word)} is not of the form name=value`);
      this.#values.set(word.slice(0, cut), word.slice(cut + 1));
    }
  }

  number(name: string, unit = "", missing?: number): number {
    if (missing !== undefined && !this.#values.has(name)) return missing;
    const text = this.text(name);
    const value = Number(text.slice(0, text.length - unit.length));
    if (!text.endsWith(unit) || !isSafe(value)) throw this.error(`${name} is no whole number`);
    return value;
  }

  word<T extends string>(name: string, words: readonly T[]): T {
    const text = this.text(name);
    const word = words.find((each) => each === text);
    if (word === undefined) throw this.error(`${name} is none of ${words.join(", ")}`);
    return word;
  }

  links(name: string): readonly Link[] {
    return this.text(name)
      .split(",")
      .map((text) => {
        const [, from, to] = /^n(\d+)>n(\d+)$/.exec(text) ?? [];
        if (from === undefined || to === undefined) throw this.error(`${shown(text)} is no link`);
        return { from: Number(from), to: Number(to) };
      });
  }

  error(what: string): SyntaxError {
    return new SyntaxError(`${what}: ${shown(this.#line)}`);
  }

  text(name: string): string {
    const text = this.#values.get(name);
    if (text === undefined) throw this.error(`${name} is missing`);
    return text;
  }
}

function formatLink({ from, to }: Link): string {
  return `n${from}>n${to}`;
}
