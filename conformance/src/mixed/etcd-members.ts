import {
  type ConfChange,
  decodeConfState,
  describeConfState,
  type MemberChange,
  type NodeId,
} from "quorate/core";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import type { Applied, InitialState, Member, MemberStatus, Outcome, Request } from "./member.ts";
import { nameOf } from "./quorate-member.ts";

/** A request as the program expects it. Bytes are in Base64, as Go writes them in JSON. */
interface ProgramRequest {
  readonly kind: string;
  readonly node?: NodeId;
  readonly seed?: number;
  readonly bytes?: string;
  readonly type?: number;
  readonly voters?: readonly NodeId[];
  readonly bootstrap?: boolean;
  readonly to?: NodeId;
}

/** What the program answers: see `conformance/peers/mixed-etcd`. */
interface ProgramAnswer {
  readonly messages: readonly string[] | null;
  readonly applied:
    | readonly {
        readonly index: number;
        readonly term: number;
        readonly digest: string | null;
        readonly configuration: string | null;
      }[]
    | null;
  readonly reads: readonly { readonly index: number; readonly context: string }[] | null;
  readonly status: {
    readonly term: number;
    readonly role: string;
    readonly commit: number;
    readonly applied: number;
  };
  readonly error: string;
  readonly panic: string;
}

/** The process in which all nodes of etcd's library run. */
export class EtcdProcess {
  readonly #child: Subprocess;
  readonly #waiting: ((line: string) => void)[] = [];

  constructor(command: string) {
    this.#child = new ProcessGroup().start(command, [], { input: "open", keptBytes: 0 });
    this.#child.onLine("stderr", (line) => console.error(line));
    this.#child.onLine("stdout", (line) => {
      this.#waiting.shift()?.(line);
    });
  }

  /** Forgets all nodes, and draws every election timeout from `seed` from now on. */
  async reset(seed: number): Promise<void> {
    await this.ask({ kind: "seed", seed });
  }

  async start(id: NodeId, { voters, from }: InitialState): Promise<Member> {
    const member = new EtcdMember(this, id);
    const bootstrap = from === "log" && voters.length > 0;
    member.note(await this.ask({ kind: "start", node: id, voters, bootstrap }));
    return member;
  }

  async ask(request: ProgramRequest): Promise<ProgramAnswer> {
    const answered = new Promise<string>((resolve) => this.#waiting.push(resolve));
    this.#child.write(`${JSON.stringify(request)}\n`);
    const line = await this.#child.awaiting("an answer", answered);
    const answer: unknown = JSON.parse(line);
    if (!isAnswer(answer)) throw new Error(`the program says what nobody expects: ${line}`);
    if (answer.panic !== "") throw new Error(`a node of etcd gave up: ${answer.panic}`);
    return answer;
  }

  close(): void {
    this.#child.endInput();
  }
}

class EtcdMember implements Member {
  readonly kind = "etcd";
  readonly id: NodeId;
  readonly #process: EtcdProcess;
  status: MemberStatus = { term: 0, isLeader: false, commitIndex: 0, appliedIndex: 0 };

  constructor(process: EtcdProcess, id: NodeId) {
    this.#process = process;
    this.id = id;
  }

  async ask(request: Request): Promise<Outcome> {
    return this.note(await this.#process.ask({ node: this.id, ...programRequest(request) }));
  }

  note({ status, messages, applied, reads, error }: ProgramAnswer): Outcome {
    this.status = {
      term: status.term,
      isLeader: status.role === "StateLeader",
      commitIndex: status.commit,
      appliedIndex: status.applied,
    };
    return {
      messages: (messages ?? []).map(bytesOf),
      applied: (applied ?? []).map(({ index, term, digest, configuration }): Applied => ({
        index,
        term,
        digest: nameOf(bytesOf(digest ?? "")),
        configuration: describeConfState(decodeConfState(bytesOf(configuration ?? ""))),
      })),
      reads: (reads ?? []).map(({ index, context }) => ({ index, name: nameOf(bytesOf(context)) })),
      refusal: error === "" ? undefined : error,
    };
  }
}

function isAnswer(value: unknown): value is ProgramAnswer {
  return typeof value === "object" && value !== null && "panic" in value && "status" in value;
}

function programRequest(request: Request): ProgramRequest {
  switch (request.kind) {
    case "step":
    case "propose":
    case "read":
      return { kind: request.kind, bytes: Buffer.from(request.bytes).toString("base64") };
    case "change": {
      const { type, bytes } = entryOf(request.change);
      return { kind: "change", type, bytes: Buffer.from(bytes).toString("base64") };
    }
    default:
      return request;
  }
}

const changeTypes: Record<MemberChange["kind"], number> = {
  "add-voter": 0,
  remove: 1,
  "add-learner": 3,
};
const transitions: readonly ConfChange["transition"][] = ["auto", "implicit", "explicit"];

/** A change as etcd writes it: a single one as a `ConfChange`, others as a `ConfChangeV2`. */
function entryOf({ transition, changes }: ConfChange): { type: number; bytes: number[] } {
  const [first] = changes;
  if (transition === "auto" && changes.length === 1 && first !== undefined) {
    return { type: 1, bytes: [0x10, changeTypes[first.kind], 0x18, first.id] };
  }
  const bytes = transition === "auto" ? [] : [0x08, transitions.indexOf(transition)];
  for (const { kind, id } of changes) bytes.push(0x12, 4, 0x08, changeTypes[kind], 0x10, id);
  return { type: 2, bytes };
}

function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, "base64"));
}
