import type { LeaseId } from "../model/keys.ts";
import { decodeStoreCommand, formatOf, type Step } from "./command.ts";
import { decodePlainCommand, type NoCommand, type PlainCommand } from "./plain.ts";
import { questionFrom } from "./question.ts";
import { malformed } from "./reader.ts";
import { decodeStoreResult, type StepOutcome } from "./result.ts";

// Decoders that 0.2.0 has published. Their results are closed unions, so they know what they knew then.

const questionKinds = ["format", "renew", "look", "note", "age"] as const;

type StepOfFormat2 = Extract<
  Step,
  {
    readonly kind:
      | "upgrade"
      | "write"
      | "compact"
      | "limit-history"
      | "grant"
      | "revoke"
      | "expire"
      | "administer";
  }
>;

/** Decodes a question of a kind that version 0.2.0 knows. Throws `malformed` for any other. */
export function decodeReleasedQuestion(bytes: Uint8Array): {
  readonly kind: (typeof questionKinds)[number];
  readonly ids: readonly LeaseId[];
} {
  return questionFrom(bytes, questionKinds);
}

/**
 * Decodes a command of format 1 or 2; a command of a later format is `unsupported`. Never throws.
 */
export function decodeReleasedCommand(
  bytes: Uint8Array,
): PlainCommand | { readonly kind: "steps"; readonly steps: readonly StepOfFormat2[] } | NoCommand {
  if (bytes[0] !== 2) return decodePlainCommand(bytes);
  const command = decodeStoreCommand(bytes);
  if (command.kind !== "steps") return command;
  return { kind: "steps", steps: command.steps.filter(isOfFormat2) };
}

/** Decodes the result of a command of format 2. Throws `malformed` for any other. */
export function decodeReleasedResult(
  bytes: Uint8Array,
): Exclude<StepOutcome, { kind: "counted" }>[] {
  return decodeStoreResult(bytes).map((outcome) => {
    if (outcome.kind === "counted") throw malformed("this is the result of a later format");
    return outcome;
  });
}

function isOfFormat2(step: Step): step is StepOfFormat2 {
  return formatOf(step) === 2;
}
