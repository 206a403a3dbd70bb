import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { useAttempt } from "../calls/dialog.tsx";
import { Pager } from "../calls/pager.tsx";
import { counted, sentence } from "../calls/words.ts";
import type { Bytes } from "./bytes.ts";
import { bytesOf, type Typed, typedKey } from "./escapes.ts";
import { after, type Row, startBefore, startOf } from "./folders.ts";
import type { KeysView } from "./follow.ts";
import { EscapesChoice, KeyText } from "./spelling.tsx";
import type { KeysLocation } from "./store.ts";

/** The field for the prefix, which is typed like a key. */
export function PrefixField(props: {
  readonly prefix: Bytes;
  readonly onChange: (prefix: Bytes) => void;
}): VNode {
  const { prefix, onChange } = props;
  // What is typed stays as it is, although its bytes might be spelled otherwise.
  const [typed, setTyped] = useState(() => typedKey(prefix));
  useLayoutEffect(() => {
    if (bytesOf(typed) !== prefix) setTyped(typedKey(prefix));
  }, [prefix]);
  const change = (next: Typed): void => {
    setTyped(next);
    onChange(bytesOf(next));
  };
  const { text, isSpelled } = typed;
  return (
    <>
      <input
        type="search"
        class="bytes"
        aria-label="Prefix"
        placeholder="Prefix"
        spellcheck={false}
        autocapitalize="off"
        maxLength={4096}
        value={text}
        onInput={({ currentTarget }) => change({ text: currentTarget.value, isSpelled })}
      />
      {(isSpelled || text.includes("\\")) && (
        <EscapesChoice
          field="this field"
          isSpelled={isSpelled}
          onToggle={() => change({ text, isSpelled: !isSpelled })}
        />
      )}
    </>
  );
}

interface ListProps {
  readonly sight: KeysView;
  readonly chosen: Bytes;
  readonly go: (change: Partial<KeysLocation>) => void;
}

/** A page of keys and folders, and the way to the pages and folders around it. */
export function KeyList({ sight: { place, page }, chosen, go }: ListProps): VNode {
  const { rows, more, revision } = page;
  const { error, start } = useAttempt();
  const last = more ? rows.at(-1) : undefined;
  const back = (): void => start(async (signal) => go({ from: await startBefore(place, signal) }));
  const open = (prefix: Bytes): void => {
    history.pushState(history.state, "", location.href);
    go({ prefix, from: "" });
  };
  const keyCount = rows.reduce((sum, { count }) => sum + count, 0);
  return (
    <>
      <nav class="row crumbs" aria-label="Folders">
        {foldersOf(place.prefix).map(([folder, name]) => (
          <button
            key={folder}
            type="button"
            class="small"
            aria-current={folder === place.prefix}
            onClick={() => open(folder)}
          >
            {folder === "" ? "All keys" : <KeyText bytes={name} />}
          </button>
        ))}
      </nav>
      {rows.length > 0 && (
        <ul class="keys" key={startOf(place)} aria-label="Keys">
          {rows.map((row) => (
            <KeyRow key={row.folder ?? row.entry.key} {...{ row, chosen, go, open }} />
          ))}
        </ul>
      )}
      {rows.length === 0 && startOf(place) === "" && (
        <pre class="hint">await store.put("config/limit", 10);</pre>
      )}
      {error && (
        <p role="alert" class="notice error">
          {sentence(error.message)}
        </p>
      )}
      <div class="row titled">
        <small class="muted">
          {keyCount === 0 ? "No keys" : counted(keyCount, "key")}
          {more && " and more"}, at revision {formatCount(revision)}
        </small>
        <Pager
          back={startOf(place) === place.prefix ? undefined : back}
          forth={last && (() => go({ from: after(last) }))}
        />
      </div>
    </>
  );
}

/** The folders that lead to `prefix`, from the top, each with its own name. */
function foldersOf(prefix: Bytes): [folder: Bytes, name: Bytes][] {
  const names = [...prefix.matchAll(/[^/]*\//g)];
  return [
    ["", ""],
    ...names.map(({ 0: name, index }): [Bytes, Bytes] => [prefix.slice(0, index) + name, name]),
  ];
}

interface RowProps extends Omit<ListProps, "sight"> {
  readonly row: Row;
  readonly open: (folder: Bytes) => void;
}

/** A folder with one key is shown as that key. */
function KeyRow({ row: { folder, entry, count }, chosen, go, open }: RowProps): VNode {
  const { key, modRevision, lease } = entry;
  return (
    <li>
      {folder !== undefined && count > 1 ? (
        <button type="button" onClick={() => open(folder)}>
          <KeyText kind="bytes folder" bytes={folder} />{" "}
          <small class="muted">
            {counted(count, "key")} <span aria-hidden="true">›</span>
          </small>
        </button>
      ) : (
        <button type="button" aria-current={key === chosen} onClick={() => go({ key })}>
          <KeyText bytes={key} />{" "}
          <small class="muted">
            {lease !== undefined && "leased, "}rev. {formatCount(modRevision)}
          </small>
        </button>
      )}
    </li>
  );
}
