import ts from "typescript";
import { lineAt, parse, type SourceText, walk } from "../tidy/source.ts";

const definer =
  /^(test|it|longTest|describe)(\.(each|for|concurrent|sequential|skip|skipIf|runIf|todo))*$/;
/** A loop may pass over a row of its table, unless the environment decides that. */
const exit = /\breturn;|\b(process\.|sized\().*\b(continue|break);/s;

/**
 * Finds the tests that exist only under a condition. A skipped test fails its run, but no run can notice a
 * test that was never defined. `THOROUGH=1` may add seeds and rounds, and may not switch anything on.
 */
export function conditionalTests(file: SourceText): readonly string[] {
  if (!/^import .*("vitest"|\/effort\.ts")/m.test(file.text)) return [];
  const tree = parse(file);
  const findings: string[] = [];
  walk(tree, (node) => {
    if (!ts.isCallExpression(node) || !(isSwitch(node) || isConditional(node))) return;
    const place = `${file.path}:${lineAt(tree, node.getStart(tree))}`;
    findings.push(`${place}: a condition may keep a test out of both tiers: use longTest or needs`);
  });
  return findings;
}

function isSwitch({ expression, arguments: [, long, thorough] }: ts.CallExpression): boolean {
  if (expression.getText() !== "sized" || thorough === undefined) return false;
  return /^(true|false|\[\])$/.test(long?.getText() ?? "");
}

function isConditional(call: ts.CallExpression): boolean {
  const name = call.expression.getText();
  if (!definer.test(name)) return false;
  if (/\.(skip|skipIf|runIf|todo)\b/.test(name)) return true;
  if (/\.(for|each)$/.test(name) && call.arguments.some(mayBeEmpty)) return true;
  return ts.findAncestor(call, (node) => isBranch(node) || followsExit(node)) !== undefined;
}

function mayBeEmpty(cases: ts.Node): boolean {
  return (
    ts.isConditionalExpression(cases) &&
    [cases.whenTrue, cases.whenFalse].some((each) => each.getText() === "[]")
  );
}

function isBranch(node: ts.Node): boolean {
  return (
    (ts.isIfStatement(node) && !choosesSeed(node)) ||
    ts.isConditionalExpression(node) ||
    ts.isBinaryExpression(node) ||
    ts.isSwitchStatement(node)
  );
}

/** `SEED=42` replaces the tests of a swarm by the run of one seed. The tiers take the other branch. */
function choosesSeed(node: ts.IfStatement): boolean {
  const [, name] = /^(\w+) !== undefined$/.exec(node.expression.getText()) ?? [];
  return name !== undefined && node.getSourceFile().text.includes(`${name} = process.env["SEED"]`);
}

function followsExit(node: ts.Node): boolean {
  if (ts.isSourceFile(node) || !ts.isBlock(node.parent)) return false;
  return node.parent.statements.some(
    (each) => each.end <= node.pos && ts.isIfStatement(each) && exit.test(each.getText()),
  );
}
