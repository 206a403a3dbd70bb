// The tables of metrics are compared with real registries in packages/cli/test/metrics.test.ts and
// packages/app/test/hosts-shown.long.test.ts.
import { expect, test } from "vitest";
import { documentedMetrics } from "./metrics.ts";
import { textOf } from "./page.ts";

test.for(["guides/monitor", "guides/troubleshooting", "reference/metrics"])(
  "the alerts and the text of %s use only metrics and labels that exist",
  (page) => {
    const labelsOf = new Map(
      Object.values(documentedMetrics())
        .flat()
        .map((line) => /^`(\w+)(?:\{(.*?)\})?`/.exec(line) ?? [])
        .map(([, name, labels = ""]) => [name, labels.split(",")]),
    );
    const uses = /(?<![#\w])(quorate_\w+?)(?:_bucket)?\b(?:\{(\w+)!?=)?/g;
    for (const [use, name, label] of textOf(`docs/${page}.md`).matchAll(uses)) {
      expect(labelsOf.get(name), use).toEqual(expect.arrayContaining(label ? [label] : []));
    }
  },
);
