import type { ReplicaObserver } from "@quorate/runtime";

type Measured<Name extends keyof ReplicaObserver> = Parameters<
  NonNullable<ReplicaObserver[Name]>
>[0];

/** The observer of a member's replica, to which others can be added while the replica runs. */
export class Observers implements ReplicaObserver {
  /** The replica measures commits only while its observer has this method. */
  onCommitted?: (batch: Measured<"onCommitted">) => void;
  readonly #first: ReplicaObserver;
  readonly #added: ReplicaObserver[] = [];

  /** What `first` returns goes back to the replica, which warns if that is a promise that rejects. */
  constructor(first: ReplicaObserver) {
    this.#first = first;
    if (first.onCommitted !== undefined) this.onCommitted = first.onCommitted.bind(first);
  }

  add(observer: ReplicaObserver): void {
    this.#added.push(observer);
    this.onCommitted = (batch) => {
      for (const added of this.#added) added.onCommitted?.(batch);
      return this.#first.onCommitted?.(batch);
    };
  }

  onPersisted(batch: Measured<"onPersisted">): void {
    for (const added of this.#added) added.onPersisted?.(batch);
    return this.#first.onPersisted?.(batch);
  }

  onApplied(batch: Measured<"onApplied">): void {
    for (const added of this.#added) added.onApplied?.(batch);
    return this.#first.onApplied?.(batch);
  }

  onProposal(stages: Measured<"onProposal">): void {
    for (const added of this.#added) added.onProposal?.(stages);
    return this.#first.onProposal?.(stages);
  }
}
