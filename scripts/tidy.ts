import { noCircles } from "./tidy/circles.ts";
import { noErrorDropped } from "./tidy/dropped-errors.ts";
import { documented } from "./tidy/exports.ts";
import { importRows, packageOrder, rowsNameFiles } from "./tidy/imports.ts";
import { invariantNumbers } from "./tidy/invariants.ts";
import { linksResolve, pathsExist } from "./tidy/links.ts";
import { noMachinePaths } from "./tidy/machine-paths.ts";
import { manifestsAgree } from "./tidy/manifests.ts";
import {
  callTimeoutInOnePlace,
  coreNeverWaits,
  errorsOfAnyRealm,
  machineAskedInOnePlace,
  mathByMembers,
} from "./tidy/purity.ts";
import { messagesClean, quotesLimited } from "./tidy/quotes.ts";
import { neverFetched } from "./tidy/registry.ts";
import { moduleOrder, modulesExist } from "./tidy/modules.ts";
import {
  type FileRule,
  type Finding,
  isHandWritten,
  type SourceText,
  type TreeRule,
} from "./tidy/source.ts";
import { variablesListed, variablesTested } from "./tidy/variables.ts";

const fileRules: readonly FileRule[] = [
  documented,
  coreNeverWaits,
  mathByMembers,
  errorsOfAnyRealm,
  machineAskedInOnePlace,
  callTimeoutInOnePlace,
  noErrorDropped,
  quotesLimited,
  messagesClean,
  (file) => importRows(file),
  (file) => moduleOrder(file),
  packageOrder,
  noMachinePaths,
  neverFetched,
];

const treeRules: readonly TreeRule[] = [
  manifestsAgree,
  invariantNumbers,
  variablesTested,
  variablesListed,
  (files) => linksResolve(files),
  (files) => pathsExist(files),
  (files) => rowsNameFiles(files),
  (files) => modulesExist(files),
  noCircles,
];

/** The results of all repository checks, which cover rules that no linter knows, in the order of the files. */
export function tidy(files: readonly SourceText[]): readonly Finding[] {
  const findings = [
    ...files.filter(isHandWritten).flatMap((file) => fileRules.flatMap((rule) => rule(file))),
    ...treeRules.flatMap((rule) => rule(files)),
  ];
  return findings.toSorted((a, b) =>
    a.path === b.path ? a.line - b.line : a.path < b.path ? -1 : 1,
  );
}

/** A finding as one line, which editors recognize as a link. */
export function format({ path, line, rule, message }: Finding): string {
  return `${path}:${line}: ${message} (${rule})`;
}
