import { RaftError } from "@quorate/core";
import { AccessError, type RawWritten } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { carryOut, type Command, type Effect } from "../model/command.ts";
import type { ReferenceStore, Step } from "../model/reference-store.ts";
import { AccessRefusal, orRefusal, Refusal } from "../model/state.ts";
import { agrees, textOf, verdicts } from "./call.ts";

/** One write, with all attempts under its idempotency key. */
export interface Write {
  readonly request: Command;
  readonly name: string;
  /** How many steps the reference store had at its first attempt. */
  readonly place: number;
  /** How many attempts have not been told that they were not applied. */
  openCount: number;
  /** Where it was applied, once that is known. */
  step: Step | undefined;
}

/** What a write that was applied is told. */
export type Written = RawWritten & { readonly result?: Effect["result"] };

/**
 * I18 for writes. Each one that is acknowledged has a step of its own in the reference store, between its
 * call and its end, with the result of the model. All other steps belong to writes whose outcomes are
 * unknown.
 */
export class WriteChecker {
  readonly #reference: ReferenceStore;
  readonly #writes = new Map<string | number, Write>();
  readonly #taken = new Set<Step>();

  constructor(reference: ReferenceStore) {
    this.#reference = reference;
  }

  /** An attempt begins. Those with the same `key` are one write. */
  called(request: Command, key: string | number = this.#writes.size): Write {
    const place = this.#reference.steps.length;
    const first = { request, name: nameOf(request), place, openCount: 0, step: undefined };
    const write = this.#writes.get(key) ?? first;
    this.#writes.set(key, write);
    write.openCount += 1;
    return write;
  }

  /** An attempt ends. */
  ended(write: Write, told: Written | RaftError): void {
    if (told instanceof RaftError) {
      if (told.outcome === "not-applied") write.openCount -= 1;
      if (verdicts.has(told.code) || told instanceof AccessError) this.#refused(write, told);
      return;
    }
    const { index, revision, result, isReplay } = told;
    const given = textOf({ revision, result }, (name) => name === "leftMs");
    const free = write.step === undefined ? this.#freeSince(write.place) : [write.step];
    const own = free.filter((step) => step.index === index && nameOf(step.command) === write.name);
    const step = own.find((each) => answerOf(each) === given);
    if (step === undefined) {
      const instead = own.map(answerOf).join(" or ") || "no such write during the call";
      throw new Violation(
        own.some((each) => each.result instanceof AccessRefusal) ? "I24" : "I18",
        `${write.name} is told ${given} at ${index}; the model has ${instead}`,
      );
    }
    if (write.step !== undefined && !isReplay) {
      throw new Violation("I17", `${write.name} is repeated, and is not told so`);
    }
    write.step = step;
    this.#taken.add(step);
  }

  /** The run is over. */
  finish(): void {
    const unknown = [...this.#writes.values()].filter(({ step, openCount }) => {
      return step === undefined && openCount > 0;
    });
    for (const [place, step] of this.#reference.steps.entries()) {
      if (!step.isAsked || step.result instanceof Refusal || this.#taken.has(step)) continue;
      // A member adds these steps by itself.
      if (step.command.kind === "clock" || step.command.kind === "promote") continue;
      const name = nameOf(step.command);
      const found = unknown.findIndex((write) => write.name === name && write.place <= place);
      if (found < 0) {
        const how = "more often than it was asked for, or though it was said not to be";
        throw new Violation("I17", `${name} is applied at ${step.index}: ${how}`);
      }
      unknown.splice(found, 1);
    }
  }

  #freeSince(place: number): readonly Step[] {
    return this.#reference.steps.slice(place).filter((step) => !this.#taken.has(step));
  }

  #refused({ request, place, name, step }: Write, error: RaftError): void {
    const isTrue = this.#reference.statesSince(place).some((state) => {
      const refusal = orRefusal(() => carryOut(state, request, { term: 0, index: 0 }));
      return refusal instanceof Refusal && agrees(error, refusal, state);
    });
    if (isTrue && step === undefined && error.outcome === "not-applied") return;
    const invariant = error instanceof AccessError ? "I24" : "I18";
    throw new Violation(invariant, `${name} is refused without a reason: ${error.message}`);
  }
}

function answerOf({ state: { revision }, result }: Step): string {
  return textOf({ revision, result });
}

/** The same for a request and for its command in the log, either of which may spell out defaults. */
function nameOf(command: Command): string {
  return textOf(command, (name, field) => {
    if (name === "max" || name === "min") return false;
    if (name === "lease") return field === "";
    return name === "sortBy" ? field === "key" : field === false || field === 0;
  });
}
