import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { size } from "../calls/words.ts";
import type { Bytes } from "./bytes.ts";
import { hexDump, indentedJson, plainText, spelledValue } from "./escapes.ts";

const forms = ["Text", "JSON", "Bytes"] as const;
type Form = (typeof forms)[number];

/** How much is drawn until the viewer asks for more, in characters or bytes. */
const firstLength = 16 * 1024;

/** A value as text, JSON or bytes: at first in the form that suits it. */
export function Value({ value }: { readonly value: Bytes }): VNode {
  const [chosen, setChosen] = useState<Form | undefined>(undefined);
  const [length, setLength] = useState(firstLength);
  const plain = useMemo(() => plainText(value), [value]);
  const json = useMemo(() => indentedJson(value), [value]);
  const suited =
    json !== undefined && /^[[{]/.test(json) ? "JSON" : plain === undefined ? "Bytes" : "Text";
  const form = chosen ?? suited;
  const whole = form === "JSON" ? json : form === "Text" ? plain : undefined;
  const text = useMemo(() => {
    if (whole !== undefined) return whole.slice(0, length);
    const part = value.slice(0, length);
    return form === "Bytes" ? hexDump(part, innerWidth < 640 ? 8 : 16) : spelledValue(part);
  }, [value, form, length]);
  return (
    <>
      <div class="row">
        <div class="choice" role="group" aria-label="Show the value as">
          {forms.map((name) => (
            <button
              type="button"
              class="small"
              aria-pressed={name === form}
              onClick={() => setChosen(name)}
            >
              {name}
            </button>
          ))}
        </div>
        <small class="muted">
          {size(value.length)}
          {form === "JSON" && json === undefined && ". This is no JSON"}
          {form !== "Bytes" &&
            whole === undefined &&
            ". Shown with \\xNN for what is no visible text"}
        </small>
      </div>
      <pre
        class={form === "Bytes" ? "value dump" : "value"}
        tabIndex={0}
        role="group"
        aria-label="Value"
      >
        {text}
      </pre>
      {(whole ?? value).length > length && (
        <div class="row">
          <small class="muted">This is only the beginning.</small>
          <button type="button" class="small" onClick={() => setLength(4 * length)}>
            Show more
          </button>
        </div>
      )}
    </>
  );
}
