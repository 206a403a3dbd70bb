import {
  byteStringOf,
  decodePlainResult,
  type KvAnswer,
  type KvQuery,
  refusalOfPlain,
} from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import type { CallRecord } from "../../apps/call.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import { type Key, Refusal, type State } from "../model/state.ts";
import { textOf } from "./call.ts";

/** I18 for a call of format 1: it is told what the model says at its index. */
export function checkPlainCall(
  reference: ReferenceStore,
  { call, ending, number }: Pick<CallRecord<KvQuery, KvAnswer>, "call" | "ending" | "number">,
): void {
  const demand = (told: unknown, expected: unknown): void => {
    if (textOf(told) === textOf(expected)) return;
    throw new Violation(
      "I18",
      `call ${number} is told ${textOf(told)}, and not ${textOf(expected)}`,
    );
  };
  if (call.kind === "read" && ending.kind === "answered") {
    const key = keyIn(reference.stateAt(ending.index), call.query.key);
    demand(
      ending.answer,
      key && { value: key.value, modifiedIndex: key.index, revision: key.modRevision },
    );
  }
  if (ending.kind !== "applied") return;
  for (const { index, command, before, state, result } of reference.steps) {
    if (index !== ending.index || (command.kind !== "put" && command.kind !== "delete")) continue;
    if (result instanceof Refusal) {
      demand(refusalOfPlain(ending.result), result);
      continue;
    }
    const previousIndex = keyIn(before, command.key)?.index ?? 0;
    const revision = state.format > 1 ? state.revision : undefined;
    demand(decodePlainResult(ending.result), { kind: "applied", previousIndex, revision });
  }
}

function keyIn({ keys }: State, bytes: Uint8Array): Key | undefined {
  return keys.find(({ key }) => key === byteStringOf(bytes));
}
