import type { VNode } from "preact";
import type { Bytes } from "./bytes.ts";
import { typedKey } from "./escapes.ts";

/** A key, or a name in the style `kind`. One with escapes is marked, since another may have them as plain text. */
export function KeyText(props: { readonly bytes: Bytes; readonly kind?: string }): VNode {
  const { bytes, kind = "bytes" } = props;
  const { text, isSpelled } = typedKey(bytes);
  if (!isSpelled) return <bdi class={kind}>{text}</bdi>;
  return (
    <bdi class={`${kind} escaped`} title="Shown with escapes: \xNN is a byte, and \\ a backslash">
      {text}
    </bdi>
  );
}

interface ChoiceProps {
  /** The field that the choice is for. */
  readonly field: string;
  readonly isSpelled: boolean;
  readonly disabled?: boolean;
  readonly onToggle: () => void;
}

/** The checkbox that turns on escapes in a field. It changes only with `isSpelled`. */
export function EscapesChoice({ field, isSpelled, disabled, onToggle }: ChoiceProps): VNode {
  return (
    <label class="muted">
      <input
        type="checkbox"
        checked={isSpelled}
        disabled={disabled}
        onChange={({ currentTarget }) => {
          currentTarget.checked = isSpelled;
          onToggle();
        }}
      />{" "}
      In {field}, <code>\xNN</code> is a byte and <code>\\</code> a backslash
    </label>
  );
}
