// Editors on Windows may begin a file with a byte order mark, which `node --env-file` takes for a part of the
// first name. So it does with "export" after the mark, and Node.js 20 also with the lines before that name.
const misnamed = /^\uFEFF(?:.*\n)?[ \t]*(?:export +)?(\w+)$/s;

/** The variables that decide how a bucket is reached. The application shares them, so none is changed. */
const ofBuckets = /^(AWS_|(HTTPS?|NO|NODE_USE_ENV)_PROXY$)/i;

/**
 * Sets each of Quorate's `variables` that a byte order mark has misnamed, unless it is set already, since the
 * environment takes precedence over a file. Returns warnings, of which none shows a value.
 */
export function restoreNames(variables: Record<string, string | undefined>): string[] {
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
    warnings.push(
      `a file of variables has a byte order mark before ${name}. ${effect}. ` +
        "Save the file as UTF-8 without BOM",
    );
  }
  return warnings;
}
