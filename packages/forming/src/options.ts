import { isSafe, type RaftError, shown } from "@quorate/core";
import {
  type FormingEvent,
  type FormingOptions,
  type LibraryCompanion,
  refuse,
  registryOf,
  type ReplicaOptions,
  validateWithoutNetwork,
  within,
} from "@quorate/runtime";
import type { Endpoint, FolderPool } from "./ports.ts";
import { instanceCountMax } from "./rules/limits.ts";

/** What a replica needs, apart from who it is and where the others are. */
export type SharedOptions<Query, Answer> = Omit<
  ReplicaOptions<Query, Answer>,
  "id" | "voters" | "join" | "address" | "addresses" | "network"
>;

/** The options of `Instance`. */
export interface InstanceOptions<Query, Answer>
  extends SharedOptions<Query, Answer>, FormingOptions {
  readonly companion?: LibraryCompanion<Query, Answer> | undefined;
  /** The instance opens it and closes it. */
  readonly endpoint: Endpoint;
  /** Where `disk` is from, if all instances take theirs from one place. */
  readonly pool?: FolderPool | undefined;
  /** Told what makes no progress, once, and of every founding. Must not throw. */
  readonly warn: (error: RaftError) => void;
  /** Called last of all when the instance ends, for whatever reason. Must not reject. */
  readonly onEnded?: (() => Promise<void>) | undefined;
}

/** `FormingOptions` with their defaults. */
export interface FormingSettings {
  readonly expect: number;
  readonly mayFound: NonNullable<FormingOptions["mayFound"]>;
  readonly zone: string;
  readonly host: string;
  readonly dataDirLasts: boolean;
  readonly onLoss: "stop" | "continue";
  readonly lossWaitMs: number;
  readonly onForming: (event: FormingEvent) => void;
}

/** The format that the state has, and the newest that it can have here; both 0 if it has no formats. */
export function formatsOf<Query, Answer>({
  companion,
  stateMachine,
}: InstanceOptions<Query, Answer>): { readonly used: number; readonly newest: number } {
  const { format: used = 0, formatNewest: newest = 0 } = registryOf(stateMachine) ?? {};
  return companion?.format?.() ?? { used, newest };
}

/** Fills in the defaults. Throws `invalid_options`, also for what the replica would refuse later. */
export function validateInstanceOptions<Query, Answer>(
  options: InstanceOptions<Query, Answer>,
): FormingSettings {
  const { expect = 3, mayFound = true, zone = "", host = "", dataDirLasts = false } = options;
  const { onLoss = "stop", lossWaitMs = 60_000, onForming = () => {} } = options;
  if (!isSafe(expect) || expect < 1 || expect > instanceCountMax / 2) {
    refuse(`expect must be an integer from 1 to ${instanceCountMax / 2}: got ${shown(expect)}`);
  }
  if (typeof mayFound !== "boolean" && typeof mayFound !== "function") {
    refuse(`mayFound must be true, false or a function: got ${shown(mayFound)}`);
  }
  for (const [name, text] of Object.entries({ zone, host })) {
    if (typeof text === "string" && text.length <= 255) continue;
    refuse(`${name} must be a text of at most 255 characters: got ${shown(text)}`);
  }
  if (typeof dataDirLasts !== "boolean") {
    refuse(`dataDirLasts must be true or false: got ${shown(dataDirLasts)}`);
  }
  if (onLoss !== "stop" && onLoss !== "continue") {
    refuse(`onLoss must be "stop" or "continue": got ${shown(onLoss)}`);
  }
  if (typeof onForming !== "function") {
    refuse(`onForming must be a function: got ${shown(onForming)}`);
  }
  within(5000, 2 ** 31, "lossWaitMs", lossWaitMs);
  if (options.stateMachine.snapshots?.kind !== "memory") {
    refuse(
      "a group that forms itself needs a stateMachine with snapshots of the kind memory, since new " +
        "instances get the state from those: add them, or use replicated",
    );
  }
  validateWithoutNetwork({ ...options, id: 1, voters: [1] });
  return { expect, mayFound, zone, host, dataDirLasts, onLoss, lossWaitMs, onForming };
}
