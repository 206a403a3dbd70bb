import { type ESTree, parseSync, Visitor } from "rolldown/utils";

/** What Vitest replaces by the values of a case in the title of `test.each`, such as `%s` and `$name`. */
const placeholder = /%[a-zO#$]|\$[\w.]+/;

/**
 * The titles of the tests and groups in a test file. They are read from its text, since loading the file
 * takes far longer, and does not define the long tests in `npm test`.
 *
 * So nothing checks whether a table of cases still has a certain row.
 */
export class TestTitles {
  /** Any string of the file can be a title, since a table of cases may hold it. */
  readonly #strings = new Set<string>();
  /** The titles of groups and of tests, as patterns in which a placeholder matches any text. */
  readonly #groups: RegExp[] = [];
  readonly #tests: RegExp[] = [];

  constructor(text: string) {
    new Visitor({
      Literal: ({ value }) => {
        if (typeof value === "string") this.#strings.add(value);
      },
      CallExpression: ({ start, arguments: [title, ...rest] }) => {
        if (title === undefined || rest.length === 0) return;
        const parts = fixedPartsOf(title);
        const pattern = new RegExp(`^${parts.map(literalPattern).join(".*")}$`);
        if (text.startsWith("describe", start)) this.#groups.push(pattern);
        // A test's title without a word of its own would match every name.
        else if (parts.some((part) => /\w/.test(part))) this.#tests.push(pattern);
      },
    }).visit(parseSync("test.ts", text).program);
  }

  /** Whether `name` is the title of a test, after those of any groups, each of which a space follows. */
  canSpell(name: string): boolean {
    // The places in the name before which there are only titles of groups.
    const starts = [0];
    for (const { index } of name.matchAll(/ /g)) {
      const isGroup = (start: number) => this.#isAmong(this.#groups, name.slice(start, index));
      if (starts.some(isGroup)) starts.push(index + 1);
    }
    return starts.some((start) => this.#isAmong(this.#tests, name.slice(start)));
  }

  #isAmong(patterns: readonly RegExp[], text: string): boolean {
    return this.#strings.has(text) || patterns.some((pattern) => pattern.test(text));
  }
}

/** The texts around the placeholders of a title. */
function fixedPartsOf(title: ESTree.Argument): readonly string[] {
  if (title.type === "Literal") return String(title.value).split(placeholder);
  if (title.type !== "TemplateLiteral") return [];
  return title.quasis.flatMap(({ value }) => (value.cooked ?? "").split(placeholder));
}

/** The source of a regular expression that matches `text`, and treats none of its characters as special. */
export function literalPattern(text: string): string {
  return text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");
}
