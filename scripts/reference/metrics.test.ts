// The promised metrics are compared with real registries in packages/cli/test/metrics.test.ts and
// packages/app/test/hosts-shown.long.test.ts.
import { expect, test } from "vitest";
import { promisedMetrics, withoutHelp } from "./metrics.ts";
import { codeIn, rowsIn, textOf, under } from "./page.ts";

const rules = "examples/deploy/prometheus-alerts.yaml";

test.for(["docs/guides/monitor.md", "docs/guides/troubleshooting.md", rules])(
  "%s uses only metrics and labels that exist",
  (path) => {
    const labelsOf = new Map(
      Object.values(promisedMetrics())
        .flat()
        .map((line) => /^(\w+)(?:\{(.*?)\})?/.exec(line) ?? [])
        .map(([, name, labels = ""]) => [name, labels.split(",")]),
    );
    const uses = /(?<![#\w])(quorate_\w+?)(?:_bucket)?\b(?:\{(\w+)!?=)?/g;
    for (const [use, name, label] of textOf(path).matchAll(uses)) {
      expect(labelsOf.get(name), use).toEqual(expect.arrayContaining(label ? [label] : []));
    }
  },
);

test("the guide has the first alerts of the shipped rules, with their metrics", () => {
  const listed = rowsIn(under(textOf("docs/guides/monitor.md"), "Alerts")).map(
    ([alert = "", metrics = ""]) => codeIn(alert + metrics),
  );
  const shipped = [...textOf(rules).matchAll(/- alert: (\w+).*\n +expr: (.*)/g)].map(
    ([, alert, expression = ""]) => [alert, ...new Set(expression.match(/quorate_\w+/g))],
  );
  expect(listed).toEqual(shipped.slice(0, 9));
});

test("every shipped alert has a test in which it fires", () => {
  const tests = ["fixed-members", "instances", "services"]
    .map((name) => textOf(`packages/app/test/observed/alerts/${name}.long.test.ts`))
    .join();
  const alerts = textOf(rules).match(/(?<=- alert: Quorate)\w+/g) ?? ["none"];
  expect(alerts.filter((name) => !tests.includes(`"${name}"`))).toEqual([]);
});

test("a metric lacks help if it is missing, or if its help is no sentence", () => {
  const promised = ["quorate_a{kind} gauge", "quorate_b gauge", "quorate_c counter"];
  const text = "# HELP quorate_a Calls, by kind.\n# HELP quorate_b b\n";
  expect(withoutHelp(promised, text)).toEqual(promised.slice(1));
});
