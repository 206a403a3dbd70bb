import { exportsIn } from "./releases.ts";
import { idOf, parseDeclarations, referencesIn } from "./syntax.ts";

/** The names that `present` must not deprecate: those that no release had, and those that are needed. */
export function wronglyDeprecated(present: string, releases: readonly string[]): readonly string[] {
  const all = exportsIn(present);
  const released = new Set(releases.flatMap(exportsIn).map((e) => `${e.specifier} ${e.name}`));
  const current = new Set(all.filter((each) => !each.isDeprecated).map(({ local }) => local));
  const { body } = parseDeclarations(present).program;
  const users = new Map([...current].map((local) => [local, local]));
  // A map is iterated to its end, even if it grows meanwhile.
  for (const [local, user] of users) {
    const references = body.filter((s) => idOf(s)?.name === local).flatMap((s) => referencesIn(s));
    for (const { name } of references) if (!users.has(name)) users.set(name, user);
  }
  return all.flatMap(({ specifier, name, local, isDeprecated }) => {
    if (!isDeprecated) return [];
    if (!released.has(`${specifier} ${name}`)) {
      return `${name} of ${specifier} was never released: remove it rather than deprecate it`;
    }
    const user = current.has(local) ? undefined : users.get(local);
    return user === undefined ? [] : `${name} of ${specifier} is deprecated, but ${user} needs it`;
  });
}
