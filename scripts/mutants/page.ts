import { defaultSeedCountMax, starts } from "./campaign.ts";
import { maySurvive, type Mutant, rowsOf } from "./mutant.ts";
import { type Outcome, type Outcomes, outcomeOf, summaryOf } from "./outcome.ts";
import { recordPath } from "./record.ts";
import type { Row, Subject } from "./rows.ts";

/** The path of the page. */
export const pagePath = "docs/internals/mutants.md";

/** A mutant with its outcome. One that has no record is `unproven`. */
interface Entry extends Outcome {
  readonly mutant: Mutant;
}

/** The part of the page that does not depend on the outcomes. */
const guide = `# Mutants

<!-- Written by \`npm run mutants -- --write\`, from scripts/mutants/page.ts. -->

A mutant is a deliberate bug, patched into a copy of the code to show that the [simulator](simulator.md) or
a test notices it. The [list of pitfalls](../../scripts/mutants/rows.ts) has mistakes of other Raft
implementations and of etcd, and the guards of our own protocols. The
[catalogue](../../scripts/mutants/catalogue.ts) has the mutants for them.

\`\`\`sh
npm run mutants                       # all of them
npm run mutants -- --only R1,store    # by pitfall, level or name
npm run mutants -- --write            # also record the outcomes, and update this page
npm run mutants -- --write --resume   # only those that the record does not have as caught
\`\`\`

| option | effect |
|---|---|
| \`--jobs N\` | runs N mutants at a time; the default is 2 |
| \`--seeds N\` | gives up a search after N seeds |
| \`--after-test\` | trusts that the recorded tests and the exhaustive searches pass without a mutant |
| \`--statistics\` | searches once from each of the seeds ${starts.join(", ")}, which takes hours |
| \`--json\` | prints the outcomes as JSON |

## Which bugs have a mutant

A bug has a mutant if it loses or corrupts data, breaks a guarantee, lets somebody in, or ends a process.
That includes a bug that leaves a group without a leader for good, and one that costs a group without disks
its majority. A bug also has a mutant if only a seed catches it, since nothing else shows that the simulator
still finds it.

A bug that harms only speed, availability or a warning needs a test, and no mutant. A mutant quotes source, so
somebody has to mend it whenever that source changes. For the same reason, a patch should quote only the
expression or statement that it changes, without its indentation. The quote must occur once in its file.

## How a mutant is run

A mutant is *caught* if one seed of the simulator, or one of the tests that it names, fails with the mutant
and passes without it. That shows that the bug can be detected, and not how soon a random campaign meets it.

The simulator or the test file is bundled with the mutant's patches, and runs in a new process. Tests run at
their long size. A test file that calls \`vi.mock\` cannot be bundled, and so cannot catch a mutant.

A run first tries the seed or the test that caught the mutant last time. If that passes, it searches: through
all test files that the mutant names, or through up to ${defaultSeedCountMax} seeds, beginning with those
that catch other mutants. Mutants of access control have the level \`users\`, and get only the
seeds that have users. Those of the level \`witness\` get the seeds of
[groups with a witness](simulator.md#witnesses). Searches are slow, and changes to the product alter what a
seed does. So a run that had to search ends with the command that brings the record up to date.

The command fails if a mutant survives. The exception is a mutant for the simulator that only harms
liveness or availability, since the simulator demands progress only of a healed cluster, within a generous
time. The command also fails if a mutant is *broken*: it does not run, or the unmodified code fails the same
seed or test.

\`npm test\` runs no mutants. It checks that every patch still applies, and that every test
which the record or a pitfall names is still defined. It reads the titles of tests from the text of their
files, so it cannot tell whether a table of cases still has a certain row.`;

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
outcome of each, with its seed or test. Its column "seeds needed" says how many seeds a search tried until one
failed, as the median and the maximum of five searches. Only \`--statistics\` updates that column, so its
figures can be from older code. For a mutant that a named test catches, the simulator is not run.

${subjectTable(subjects, entries)}

${catcherTable(entries)}

Three conditions of a follower's read are [precautions](reads.md#which-conditions-are-precautions).
Their mutants are caught by scenarios that compare messages, and not by a stale read.

## Pitfalls without a mutant

These bugs harm only speed or availability, and a test guards against each.

${listOf(subjects.flatMap(({ rows }) => rows.flatMap(testedRowLines)))}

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

function testedRowLines({ id, bug, test }: Row): readonly string[] {
  return test === undefined ? [] : [`${id}: ${bug} ([test](../../${test.file}))`];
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
