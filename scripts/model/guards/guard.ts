import type { Configuration } from "../bounds.ts";
import type { FoundingConfiguration, RolloutConfiguration } from "../forming.ts";
import type { MeetingConfiguration, TargetConfiguration } from "../succession.ts";

/** What the models assert. The head of each model says what each promise means there. */
export const promises = [
  "oneGroup",
  "majorityServes",
  "dataKept",
  "oneRemains",
  "waitsEnd",
] as const;

/** The name of a configuration of any model. */
export type Where =
  | Configuration
  | TargetConfiguration
  | MeetingConfiguration
  | FoundingConfiguration
  | RolloutConfiguration;

/** A file below packages/forming/src, and a `function` or a `Class.method` in it. */
type Code = `${string}.ts ${string}`;

/** A rule, a configuration in which its removal must break a promise, and the code that keeps the rule. */
type Guard = readonly [
  where: Where,
  broken: (typeof promises)[number],
  rule: string,
  keptBy: Code,
  ...alsoBy: Code[],
];

/** Guards, by their names in the models. */
export type Guards = Readonly<Record<string, Guard>>;
