// `node --env-file` can misread a file that looks right. It takes a byte order mark, with which editors on
// Windows begin a file, for a part of the next name. It does the same with a no-break space, and with a tab
// after "export". In all these cases, "export" becomes a part of the name too.
const misnamed = /^\s*(?:export\s+)?(\w+)$/;

// If only spaces follow "=", Node.js takes the next line for the value.
const swallowed = /^(?:export +)?(QUORATE_\w+)=\S+$/;

/** The variables that decide how a bucket is reached. The application shares them, so none is changed. */
const ofBuckets = /^(AWS_|(HTTPS?|NO|NODE_USE_ENV)_PROXY$)/i;

type Variables = Record<string, string | undefined>;

/**
 * Sets each of Quorate's `variables` that Node.js has misnamed, unless it is set already, since the
 * environment takes precedence over a file. Returns warnings, of which none shows a value.
 */
export function restoreNames(variables: Variables): string[] {
  const warnings: string[] = [];
  for (const given of Object.keys(variables)) {
    const [, name = ""] = misnamed.exec(given) ?? [];
    const isOwn = /^QUORATE_/i.test(name);
    if (!(isOwn || ofBuckets.test(name)) || variables[name] === variables[given]) continue;
    const isRestored = isOwn && variables[name] === undefined;
    if (isRestored) variables[name] = variables[given];
    const effect = isRestored
      ? "Quorate has set the variable from that line"
      : "That line has no effect";
    const [cause, remedy] = given.includes("\uFEFF")
      ? ["a byte order mark", "Save the file as UTF-8 without BOM"]
      : ["a space that Node.js misreads", "Use only plain spaces in that line"];
    warnings.push(`a file of variables has ${cause} before ${name}. ${effect}. ${remedy}`);
  }
  return warnings;
}

/**
 * Returns a warning for each of Quorate's variables that is not set, and whose line has become the value of
 * another. None is restored, since a program may have such a value on purpose. No warning shows a value.
 */
export function swallowedVariables(variables: Readonly<Variables>): string[] {
  return Object.values(variables).flatMap((value = "") => {
    const [, name] = swallowed.exec(value) ?? [];
    if (name === undefined || variables[name] !== undefined) return [];
    return (
      `${name} is not set, but its line is the value of another variable. ` +
      "In a file of variables, remove the spaces after the = of the variable before it"
    );
  });
}
