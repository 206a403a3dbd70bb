import type { Mutant } from "./mutant.ts";

const tested = {
  level: "unit",
  tests: ["packages/sim/src/whole/ports/frame-network.test.ts"],
} as const;

/** Bugs in how a node judges its connections, so that some of them never carry anything. */
export const connectionMutants: readonly Mutant[] = [
  {
    id: "R26-kernel-counts-as-peer",
    property: "LIVE",
    ...tested,
    patches: [
      {
        file: "packages/runtime/src/network/link-probe.ts",
        find: "const isMoving = arrivedBytes >= sentBytes || arrivedBytes > this.#arrivedBytes;",
        replace: "const isMoving = arrivedBytes <= sentBytes;",
      },
    ],
    why: "Where large packets get lost, a connection on which nothing arrives is kept for ever.",
  },
  {
    id: "R27-late-address-is-lost",
    property: "LIVE",
    ...tested,
    patches: [
      {
        file: "packages/runtime/src/network/names.ts",
        find: "const asked = this.#asked.get(name) ?? this.#askAnew(name);",
        replace: "const asked = this.#askAnew(name);",
      },
      {
        file: "packages/runtime/src/network/names.ts",
        find: "        setLatest(this.#answers, name, answer, nameCountMax);\n",
        replace: "",
      },
    ],
    why: "Names take longer to look up than an attempt may take, and each attempt begins anew.",
  },
];
