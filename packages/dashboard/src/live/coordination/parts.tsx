// What the lists of jobs, locks, presence and leases have in common.
import type { ComponentChildren, VNode } from "preact";
import type { CallError } from "../calls/call.ts";
import { Pager } from "../calls/pager.tsx";
import { dateAndTime, distance, sentence } from "../calls/words.ts";
import { utf8Of } from "../keys/bytes.ts";
import { KeyText } from "../keys/spelling.tsx";
import type { Followed, ListPage } from "./lists.ts";

/** A name that a user has chosen. Nothing in it is invisible, or reorders what is around it. */
export function Name({ name }: { readonly name: string }): VNode {
  return <KeyText kind="name" bytes={utf8Of(name)} />;
}

/** The name of a process, which is `host:pid`. */
export function Process({ process }: { readonly process: string | undefined }): VNode {
  if (process === undefined) return <span class="muted">not known</span>;
  return (
    <span class="process">
      <Name name={process} />
    </span>
  );
}

/** A time, and how far it is from `nowMs`. */
export function Moment(props: {
  readonly atMs: number | undefined;
  readonly nowMs: number;
}): VNode {
  const { atMs, nowMs } = props;
  if (atMs === undefined) return <span class="muted">not known</span>;
  return (
    <>
      <time>{dateAndTime(atMs, nowMs)}</time> <small class="muted">{distance(atMs, nowMs)}</small>
    </>
  );
}

/** The field that narrows lists to the names that begin with its text. */
export function NameFilter(props: {
  readonly prefix: string;
  readonly onChange: (prefix: string) => void;
}): VNode {
  return (
    <input
      type="search"
      aria-label="Names that begin with"
      placeholder="Name begins with"
      spellcheck={false}
      autocapitalize="off"
      maxLength={256}
      value={props.prefix}
      onInput={({ currentTarget }) => props.onChange(currentTarget.value)}
    />
  );
}

interface ListedProps<Item> {
  readonly list: Followed<Item>;
  /** What is said if the group has no items at all, and the call that makes one. */
  readonly empty: readonly [text: string, call: string];
  readonly children: (page: ListPage<Item>) => ComponentChildren;
}

/** A page of a list, or why there is none. */
export function Listed<Item>({ list, empty: [text, code], children }: ListedProps<Item>): VNode {
  const { page, error, isWhole, back, forth } = list;
  const isEmpty = page?.items.length === 0;
  return (
    <>
      {error && <Unread error={error} isOld={page !== undefined} />}
      {!page && !error && <p class="muted">Asking the group…</p>}
      {page && !isEmpty && children(page)}
      {isEmpty && <p class="muted">{isWhole ? text : "None here."}</p>}
      {isEmpty && isWhole && <pre class="hint">{code}</pre>}
      {(back ?? forth) && (
        <div class="row ends">
          <Pager back={back} forth={forth} />
        </div>
      )}
    </>
  );
}

const advice: Readonly<Record<string, string>> = {
  permission_denied: "You may have the right to some names: enter how they begin.",
  unknown_path: "The node that answers is older than this page: upgrade it.",
};

function Unread({ error, isOld }: { readonly error: CallError; readonly isOld: boolean }): VNode {
  return (
    <p role="alert" class="notice warning">
      <strong>This cannot be read now{isOld && ", so it may be old"}.</strong>{" "}
      {sentence(error.message)} {advice[error.code] ?? "The page keeps trying."}
    </p>
  );
}
