/** The part of a Standard Schema that Quorate uses. Schemas of Zod, Valibot and ArkType have it. */
export interface ArgumentSchema<Output = unknown> {
  readonly "~standard": {
    readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>>;
  };
}

/** The result of validating a value with a Standard Schema: the value, or the issues with it. */
export type Validated<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** The first things that a schema has found wrong, for a message. */
export function issuesText(issues: NonNullable<Validated<unknown>["issues"]>): string {
  const texts = issues.slice(0, 5).map(({ message, path = [] }) => {
    const keys = path.map((step) => String(typeof step === "object" ? step.key : step));
    return keys.length === 0 ? message : `${keys.join(".")}: ${message}`;
  });
  return texts.join("; ");
}
