import type { Mirror } from "@quorate/coordinate";
import { byteStringOf, type Revision } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import { textOf } from "./call.ts";

/** I19, for one mirror: it has the model's keys of its revision, which never falls, and tells each change. */
export class MirrorChecker {
  readonly #reference: ReferenceStore;
  readonly #prefix: string;
  readonly #mirror: Mirror<Uint8Array>;
  #revision: Revision = 0;
  /** What it had when its listeners were last called. */
  #told: ReadonlyMap<string, string>;

  constructor(reference: ReferenceStore, prefix: string, mirror: Mirror<Uint8Array>) {
    this.#reference = reference;
    this.#prefix = prefix;
    this.#mirror = mirror;
    this.#told = this.#shown();
  }

  /** Looks at the mirror. Its listeners are being told of `changed`. */
  look(changed: readonly string[] = []): void {
    const { revision } = this.#mirror;
    if (revision < this.#revision) throw this.#defect(`has gone back from ${this.#revision}`);
    this.#revision = revision;
    const shown = this.#shown();
    const expected = this.#reference.state.moments
      .find((moment) => moment.revision === revision)
      ?.keys.filter(({ key }) => key.startsWith(this.#prefix))
      .map(({ key, value }) => [key.slice(this.#prefix.length), value]);
    if (textOf([...shown]) !== textOf(expected)) {
      throw this.#defect(`has ${textOf([...shown])}, and not ${textOf(expected)}`);
    }
    const differing = [...new Set([...shown.keys(), ...this.#told.keys()])].filter(
      (key) => shown.get(key) !== this.#told.get(key),
    );
    if (textOf(differing.toSorted()) !== textOf(changed.toSorted())) {
      throw this.#defect(`tells of ${textOf(changed)}, while ${textOf(differing)} have changed`);
    }
    this.#told = shown;
  }

  /** Unless it says that it is not current, it must have reached `revision`. */
  demand(revision: Revision): void {
    if (this.#mirror.isCurrent && this.#mirror.revision < revision) {
      throw this.#defect(`is said to be current without revision ${revision}`);
    }
  }

  #shown(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#mirror, ([key, value]) => [key, byteStringOf(value)]));
  }

  #defect(what: string): Violation {
    const { revision } = this.#mirror;
    return new Violation("I19", `the mirror of ${textOf(this.#prefix)} at ${revision} ${what}`);
  }
}
