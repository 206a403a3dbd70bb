import type { Finding, SourceText } from "./source.ts";

const machinePath = /(?<![\w.~/-])\/(home|root|Users|work)\/\w[^\s"'`)]*/;

/** Published files do not mention paths on anybody's machine. */
export function noMachinePaths(file: SourceText): readonly Finding[] {
  return file.text.split("\n").flatMap((text, at) => {
    const [found] = machinePath.exec(text) ?? [];
    if (found === undefined) return [];
    const message = `${found} is one machine's`;
    return [{ path: file.path, line: at + 1, rule: "no-machine-paths", message }];
  });
}
