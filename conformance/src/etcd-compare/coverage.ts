import { methodNames } from "./methods.ts";
import { listOf, messageOf, type Outcome, type Step, textOf } from "./step.ts";

/** Counts what a run has come across. */
export class Coverage {
  readonly #sections = new Map<string, Map<string, number>>();

  /** Adds `count` to the line `name` of a section of the report. */
  add(section: string, name: string, count = 1): void {
    const lines = this.#sections.getOrInsert(section, new Map());
    lines.set(name, (lines.get(name) ?? 0) + count);
  }

  /** Counts a step, with what etcd made of it. */
  note(step: Step, { answer, error, watches }: Outcome): void {
    const method = step.kind === "call" ? step.method : "Watch";
    this.add(error === undefined ? "Answered" : "Refused", method);
    if (step.kind === "call" && step.isJson) this.add("Also", "requests as JSON");
    const reason = textOf(error?.["message"] ?? answer?.["cancel_reason"]);
    if (reason !== "") this.add("Errors", reason.replaceAll(/\d{3,}/g, "N"));
    for (const item of Object.values(messageOf(watches)).flatMap(listOf).map(messageOf)) {
      if ("kv" in item) this.add("Also", "events");
      else if ("compact_revision" in item) this.add("Also", "compacted watches");
      else this.add("Also", "canceled" in item ? "cancelled watches" : "answers about progress");
    }
  }

  /** For people to read. */
  report(): string {
    const sections = [...this.#sections].toSorted(byName).map(([section, lines]) => {
      const items = [...lines].toSorted(byName).map(([name, count]) => `${count} × ${name}`);
      return `${section}:\n  ${items.join(section === "Errors" ? "\n  " : ", ")}`;
    });
    const missed = methodNames.filter((name) => this.#sections.get("Answered")?.has(name) !== true);
    return [...sections, `Never answered:\n  ${missed.join(", ")}`].join("\n");
  }
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a.localeCompare(b);
}
