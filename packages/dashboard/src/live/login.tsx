import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { GroupUpdate } from "@quorate/runtime";
import { type CallError, callErrorOf, logIn } from "./calls/call.ts";
import { hasLoginEnded, leave, login } from "./calls/token.ts";
import { sentence } from "./calls/words.ts";

/** What is shown instead of jobs, locks and keys while the store controls access and nobody is logged in. */
export function LoginForm(): VNode {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const [error, setError] = useState<CallError>();
  return (
    <form
      class="card gate"
      onSubmit={(event) => {
        event.preventDefault();
        setError(undefined);
        logIn(user, password).catch((thrown: unknown) => setError(callErrorOf(thrown)));
      }}
    >
      <h2>The store controls access</h2>
      {hasLoginEnded.value && (
        <p role="status" class="notice warning">
          Your login has ended, and the page has dropped what it showed and what you typed.
        </p>
      )}
      <p class="muted">
        Log in as one of its users. When you log out, this tab forgets the login's token. A copy of
        the token stays valid until it has not been used for an hour, or the password changes.
      </p>
      {error && (
        <p role="alert" class="notice error">
          {sentence(error.message)}
        </p>
      )}
      <label class="field">
        User
        <input
          autocomplete="username"
          required
          value={user}
          onInput={(event) => setUser(event.currentTarget.value)}
        />
      </label>
      <label class="field">
        Password
        <input
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={(event) => setPassword(event.currentTarget.value)}
        />
      </label>
      <div class="row">
        <button class="primary">Log in</button>
      </div>
    </form>
  );
}

/** As whom the tab is logged in, if the store controls access. */
export function LoginBadge({ shown }: { readonly shown: GroupUpdate["login"] }): VNode | null {
  if (shown === undefined) return null;
  if (shown.user === undefined) return <a href="#keys">Log in to see keys or change the group</a>;
  return (
    <>
      <span class="badge">
        Logged in as <bdi>{shown.user}</bdi>
      </span>
      {login.value !== undefined && (
        <button type="button" class="small" onClick={() => leave("login")}>
          Log out
        </button>
      )}
    </>
  );
}
