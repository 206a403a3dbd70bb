import {
  type ConfChange,
  decodeConfChange,
  describeConfState,
  describeMessage,
  type LogIndex,
  type Message,
  type NodeId,
  type Snapshot,
} from "@quorate/core";
import { decodeSnapshot } from "@quorate/wire";
import { codes } from "./input-code.ts";
import { readMessage } from "./message-code.ts";
import type { OlderEntries } from "./older-entries.ts";
import { type FlightReader, malformed, placeholder, readLength } from "./reader.ts";
import { paddedMax } from "./writer.ts";

/** One input of a core. */
export type FlightInput =
  | { readonly kind: "tick" | "step-down" | "forget-leader" | "campaign" | "ready" }
  | { readonly kind: "read-index" | "read-index-in-term" | "announce-commit" | "abandon-transfer" }
  | { readonly kind: "step"; readonly message: Message }
  /** `times` commands were proposed one after the other, each as long as `command`, which contains zeros. */
  | { readonly kind: "propose"; readonly command: Uint8Array; readonly times: number }
  | { readonly kind: "propose-change"; readonly change: ConfChange }
  | { readonly kind: "transfer-leadership" | "report-unreachable"; readonly node: NodeId }
  | { readonly kind: "report-snapshot"; readonly node: NodeId; readonly ok: boolean }
  | { readonly kind: "compact"; readonly snapshot: Snapshot; readonly index: LogIndex }
  /** `digest` identifies the accepted Ready. */
  | { readonly kind: "accept"; readonly digest: number }
  | { readonly kind: "persisted"; readonly number: number }
  | { readonly kind: "applied"; readonly index: LogIndex };

/**
 * Reads the next input; undefined if it only provides lengths for `older`. If `isBuilt` is false, the
 * entries of messages are skipped. Throws `malformed`.
 */
export function readInput(
  stream: FlightReader,
  isBuilt: boolean,
  older: OlderEntries,
): FlightInput | undefined {
  const code = stream.number();
  switch (code) {
    case codes.tick:
      return { kind: "tick" };
    case codes.step:
      return { kind: "step", message: readMessage(stream, isBuilt) };
    case codes.propose:
      return readPropose(stream);
    case codes.proposeChange:
      return { kind: "propose-change", change: decodeConfChange(stream.bytes()).change };
    case codes.readIndex:
      return { kind: "read-index" };
    case codes.readIndexInTerm:
      return { kind: "read-index-in-term" };
    case codes.transferLeadership:
      return { kind: "transfer-leadership", node: stream.number() };
    case codes.abandonTransfer:
      return { kind: "abandon-transfer" };
    case codes.stepDown:
      return { kind: "step-down" };
    case codes.forgetLeader:
      return { kind: "forget-leader" };
    case codes.announceCommit:
      return { kind: "announce-commit" };
    case codes.campaign:
      return { kind: "campaign" };
    case codes.reportUnreachable:
      return { kind: "report-unreachable", node: stream.number() };
    case codes.reportSnapshot:
      return { kind: "report-snapshot", node: stream.number(), ok: stream.flag() };
    case codes.compact:
      return { kind: "compact", snapshot: decodeSnapshot(stream.bytes()), index: stream.number() };
    case codes.ready:
      return { kind: "ready" };
    case codes.accept:
      return { kind: "accept", digest: stream.number() };
    case codes.persisted:
      return { kind: "persisted", number: stream.number() };
    case codes.applied:
      return { kind: "applied", index: stream.number() };
    case codes.lengths:
      older.learn(stream);
      return undefined;
    default:
      throw malformed(`an input of kind ${code}`);
  }
}

function readPropose(stream: FlightReader): FlightInput {
  const command = placeholder(stream, readLength(stream));
  const times = stream.number();
  if (times < 1 || times > paddedMax) throw malformed(`${times} commands at once`);
  return { kind: "propose", command, times };
}

/** Describes an input in one line. */
export function describeInput(input: FlightInput): string {
  switch (input.kind) {
    case "step":
      return describeMessage(input.message);
    case "propose": {
      const { command, times } = input;
      return times === 1
        ? `propose ${command.length} bytes`
        : `propose ${times} times ${command.length} bytes`;
    }
    case "propose-change":
      return `propose-change ${describeChange(input.change)}`;
    case "transfer-leadership":
    case "report-unreachable":
      return `${input.kind} ${input.node === 0 ? "-" : `n${input.node}`}`;
    case "report-snapshot":
      return `report-snapshot n${input.node} ${input.ok ? "arrived" : "given up"}`;
    case "compact": {
      const { snapshot, index } = input;
      const at = `${snapshot.term}/${snapshot.index}`;
      return `compact to=${index} snapshot=${at} ${describeConfState(snapshot.confState)}`;
    }
    case "persisted":
      return `persisted ${input.number}`;
    case "applied":
      return `applied ${input.index}`;
    default:
      return input.kind;
  }
}

function describeChange({ transition, changes }: ConfChange): string {
  const steps = changes.map(({ kind, id }) => `${kind} n${id}`).join(", ");
  return `${transition} [${steps}]`;
}
