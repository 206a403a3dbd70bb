import { maySurvive, type Mutant, rowsOf } from "./mutant.ts";
import { type Outcome, type Outcomes, outcomeOf, summaryOf } from "./outcome.ts";
import { recordPath } from "./record.ts";
import type { Subject } from "./rows.ts";

/** The path of the page. */
export const pagePath = "docs/internals/mutants.md";

/** A mutant with its outcome. One that has no record is `unproven`. */
interface Entry extends Outcome {
  readonly mutant: Mutant;
}

/** The part of the page that does not depend on the outcomes. */
const guide = `# Mutants

<!-- Written by \`node scripts/mutants.ts --write\`, from scripts/mutants/page.ts. -->

A mutant is a deliberate bug that is patched into a copy of the code, to show that the [simulator](simulator.md)
or a test notices it. It is *caught* if one seed or test fails with the mutant, and passes without it. That shows
that the bug can be detected, and not how soon a random search would meet it.

\`\`\`sh
node scripts/mutants.ts                    # all of them
node scripts/mutants.ts --only R1,store    # by pitfall, level or name
node scripts/mutants.ts --write --resume   # those not yet caught; updates the record and this page
\`\`\`

The command fails if a mutant survives, or if its run proves nothing. Only a mutant for the simulator that harms
nothing but liveness or availability may survive. [\`options.ts\`](../../scripts/mutants/options.ts) has the other options.
\`npm test\` runs no mutants, but checks that every patch still applies, and that every named test still exists.

## Add a mutant

Mutants prove the consensus, the log, and the simulator's checkers. In \`core\` and \`wal\`, write one for a bug that breaks safety,
ends a process, or leaves a group without a leader for good. In another package, write one only if the simulator is to catch it,
since nothing else shows that the simulator still finds that bug.

Any other bug needs only a test, because a mutant must be mended whenever the source that it quotes changes.
A pitfall that has no mutant names its test in the list of pitfalls.

1. Find or add the bug's row in the [list of pitfalls](../../scripts/mutants/rows.ts), which has mistakes of other
   Raft implementations, and the guards of our own protocols.
2. Add the mutant to the [catalogue](../../scripts/mutants/catalogue.ts). Quote only the expression or statement
   that changes, without its indentation. The quote must occur once in its file.
3. Name a level of the simulator, or test files. A file that calls \`vi.mock\` cannot catch a mutant.
4. Run the mutant with \`--write\`.`;

/** The page in the documentation that sums up which deliberate bugs are caught, and by what. */
export function pageOf(
  subjects: readonly Subject[],
  mutants: readonly Mutant[],
  outcomes: Outcomes,
): string {
  const entries = mutants.map((mutant) => ({ mutant, ...outcomeOf(mutant, outcomes) }));
  return `${guide}

## Results

${summaryOf(entries)}. [The record](../../${recordPath}) has the
outcome of each, with the seed or test that the next run tries first.

${subjectTable(subjects, entries)}

${catcherTable(entries)}

The mutants of three [precautions](reads.md#which-conditions-are-precautions) are caught by scenarios that compare
messages, and not by a stale read.

## Survivors

${listOf(entries.filter(isSurvivor).map(survivorLine))}

## Unproven

A mutant is *unproven* if it is new, or if the latest run with \`--write\` ended before its turn.

${listOf(subjects.flatMap((subject) => unprovenLines(subject, entries)))}
`;
}

function subjectTable(subjects: readonly Subject[], entries: readonly Entry[]): string {
  const rows = subjects.map((subject) => {
    const own = entriesOf(subject, entries);
    const counts = [isCaught, isSurvivor, isUnproven].map((has) => own.filter(has).length);
    return [subject.name, subject.rows.length, ...counts];
  });
  return tableOf(["subject", "pitfalls", "caught", "survived", "unproven"], rows);
}

/** The kinds of catchers, each with how its name begins in the record. */
const catcherKinds: readonly (readonly [RegExp, string])[] = [
  [/^I\d/, "the checker of an [invariant](invariants.md)"],
  [/^contract/, "a check of what a node owes to its host and its peers"],
  [/^liveness/, "a healed cluster that makes no progress"],
  [/^assertion/, "an assertion in the product"],
  [/^clients/, "an answer that the model does not give"],
  [/^refusal/, "an unexpected error"],
  [/^test/, "a named test"],
];

function catcherTable(entries: readonly Entry[]): string {
  const caught = entries.filter(isCaught);
  const rows = catcherKinds.map(([start, name]) => {
    return [name, caught.filter(({ detail }) => start.test(detail)).length];
  });
  const count = caught.filter(({ detail }) => detail.includes("; search: ")).length;
  const explored = `The [exhaustive search](models.md) must find ${count} of them too, and does.`;
  return `${tableOf(["caught by", "mutants"], rows)}\n\n${explored}`;
}

function survivorLine({ mutant, status, detail }: Entry): string {
  return [
    `\`${mutant.id}\`: ${mutant.why}`,
    `Outcome: ${status} (${detail.replaceAll(/\s+/g, " ")}).`,
    maySurvive(mutant) ? [] : "It must be caught, so the command fails.",
  ]
    .flat()
    .join("\n  ");
}

/** Which mutants of `subject` are unproven, or how many if they are more than a few. */
function unprovenLines(subject: Subject, entries: readonly Entry[]): readonly string[] {
  const ids = entriesOf(subject, entries)
    .filter(isUnproven)
    .map(({ mutant }) => `\`${mutant.id}\``);
  const which = ids.length > 3 ? `${ids.length} mutants` : ids.join(", ");
  return ids.length === 0 ? [] : [`${subject.name}: ${which}`];
}

/** The entries whose first row belongs to `subject`. */
function entriesOf({ rows }: Subject, entries: readonly Entry[]): readonly Entry[] {
  const ids = new Set<string | undefined>(rows.map(({ id }) => id));
  return entries.filter(({ mutant }) => ids.has(rowsOf(mutant)[0]));
}

function isCaught({ status }: Entry): boolean {
  return status === "caught";
}

function isUnproven({ status }: Entry): boolean {
  return status === "unproven";
}

function isSurvivor(entry: Entry): boolean {
  return !isCaught(entry) && !isUnproven(entry);
}

/** A table whose columns, from the second on, have numbers. */
function tableOf(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const [first, ...rest] = [head, ...rows].map((cells) => `| ${cells.join(" | ")} |`);
  return [first, `|---|${"---:|".repeat(head.length - 1)}`, ...rest].join("\n");
}

function listOf(items: readonly string[]): string {
  return items.length === 0 ? "There are none." : items.map((item) => `- ${item}`).join("\n");
}
