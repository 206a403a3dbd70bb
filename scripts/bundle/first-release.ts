/** What a file of `@quorate/…` has in place of an export of `quorate/…`. */
export interface Replacement {
  readonly code: string;
  readonly types?: string;
}

/**
 * Where 0.1.0 and 0.2.0 disagree, each is pleased under its own name: programs of 0.1.0 import from
 * `@quorate/…`, and later ones from `quorate/…`.
 */
export const asInFirstRelease: Readonly<Record<string, Replacement>> = {
  "quorate/server": {
    code: `import * as installed from "prom-client";
import { NodeMetrics as Bundled } from "quorate/server";

/** Its registry and metrics are of the installed prom-client, which has the version of the bundled one. */
export class NodeMetrics extends Bundled {
  constructor() {
    super();
    for (const each of [this.registry, ...this.registry.getMetricsAsArray()]) {
      Object.setPrototypeOf(each, installed[each.constructor.name].prototype);
    }
  }

  static [Symbol.hasInstance](value) {
    return this === NodeMetrics ? value instanceof Bundled : super[Symbol.hasInstance](value);
  }
}
`,
  },
  "quorate/server/testing": {
    code: `import { decodeSession as decode } from "quorate/server/testing";

export function decodeSession(reply) {
  return decode(reply).session;
}
`,
    types: `import type { decodeSession as decode } from "quorate/server/testing";

/** @deprecated Internal to Quorate, which tests it itself. */
export declare function decodeSession(reply: Parameters<typeof decode>[0]): number;
`,
  },
};
