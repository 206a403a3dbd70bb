import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { servedBy } from "../parts/served.ts";
import type { CallError } from "./calls/call.ts";
import { checkCount, keepToken, leave, token } from "./calls/token.ts";
import { sentence } from "./calls/words.ts";

/** What is shown instead of the group while the node denies access. */
export function Gate({ error }: { readonly error: CallError }): VNode {
  // An error is about the token that the tab had when it came, not about one that is being tried.
  const tried = useMemo(() => token.peek(), [error]);
  if (servedBy() === "application") return <ApplicationGate error={error} />;
  if (error.status === 401) {
    return <TokenForm isRefused={tried !== undefined && tried === token.value} />;
  }
  const lacksCertificate = error.code === "unauthenticated";
  return (
    <section class="card gate">
      <h2>
        {lacksCertificate ? "This node needs a client certificate" : "This node denies access"}
      </h2>
      <p role="alert" class="notice error">
        {sentence(error.message)}
      </p>
      {lacksCertificate && (
        <p>
          Import a certificate from an authority in the node's <code>--tls-ca</code> into your
          browser or system, with its key. Then restart the browser, open this page, and choose the
          certificate when asked.
        </p>
      )}
    </section>
  );
}

function ApplicationGate({ error }: { readonly error: CallError }): VNode {
  return (
    <section class="card gate">
      <h2>Access is denied</h2>
      <p role="alert" class="notice error">
        {sentence(error.message)}
      </p>
      <p class="muted">If your login has ended, log in to the application again.</p>
      <div class="row">
        <button type="button" class="primary" onClick={() => location.reload()}>
          Reload
        </button>
      </div>
    </section>
  );
}

function TokenForm({ isRefused }: { readonly isRefused: boolean }): VNode {
  const [text, setText] = useState("");
  return (
    <form
      class="card gate"
      onSubmit={(event) => {
        event.preventDefault();
        keepToken(text.trim());
        checkCount.value += 1;
      }}
    >
      <h2>This node needs a token</h2>
      <p class="muted">
        Enter one from the node's <code>--token-file</code>. It is kept until you close this tab.
      </p>
      {isRefused && (
        <p role="alert" class="notice error">
          The node does not know this token.
        </p>
      )}
      <label class="field">
        Token
        <input
          type="password"
          autocomplete="off"
          required
          pattern="\s*[!-~]+\s*"
          title="The token alone, without spaces or the word read-only"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <div class="row">
        <button class="primary">Show the group</button>
        <ForgetToken />
      </div>
    </form>
  );
}

/** The button that forgets the tab's token, if it has one. */
export function ForgetToken(): VNode | null {
  if (token.value === undefined) return null;
  return (
    <button type="button" class="small" onClick={() => leave("token")}>
      Forget token
    </button>
  );
}
