import { ignoreError } from "@quorate/core";

/** The result of `ask`; undefined if it throws. */
export function unlessRefused<Answer>(ask: () => Answer): Answer | undefined {
  try {
    return ask();
  } catch (error) {
    ignoreError(error);
    return undefined;
  }
}
