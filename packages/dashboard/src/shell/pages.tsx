import type { JSX } from "preact";
import { stories } from "../stories/catalogue.ts";
import { flaws, seedMax, services } from "./address.ts";
import type { Router } from "./route.ts";

/** The stories to choose from. */
export function StoryList(): JSX.Element {
  return (
    <div class="stack">
      <h2>Raft in {stories.length} stories</h2>
      <p class="muted">
        Each is played by the code that Quorate ships. Stop one at any step and change what happens
        next.
      </p>
      <ol class="stories">
        {stories.map(({ name, title, summary }) => (
          <li key={name} class="card">
            <h3>
              <a href={`#story=${name}`}>{title}</a>
            </h3>
            <p>{summary}</p>
          </li>
        ))}
      </ol>
    </div>
  );
}

/** The ways to open a run that went wrong. */
export function OpenPage({ router }: { readonly router: Router }): JSX.Element {
  return (
    <div class="split halves">
      <section class="card">
        <h2>Open a file</h2>
        <p>
          Drop or paste it anywhere on this page: a record of <code>quorate flight-record</code>, or
          a scenario or a list of failures of <code>quorate sim</code>. It does not leave your
          browser.
        </p>
        <input
          type="file"
          aria-label="File"
          onChange={({ currentTarget: { files } }) => {
            const file = files?.item(0);
            if (file) router.open(file, file.name);
          }}
        />
      </section>
      <form class="card" onSubmit={openSeed}>
        <h2>Open a seed</h2>
        <p>
          The run of <code>quorate sim --seed</code>, with the code of this version. A flaw in the
          hosts shows what a broken invariant looks like.
        </p>
        <div class="row">
          <label class="row">
            Seed
            <input name="seed" type="number" min={0} max={seedMax} defaultValue="1" required />
          </label>
          <label class="row">
            of
            <select name="subject">
              {flaws.map((flaw) => (
                <option
                  key={flaw}
                  value={flaw === "none" ? "level=core" : `level=core&flaw=${flaw}`}
                >
                  {flaw === "none" ? "the core" : `the core, with the flaw ${flaw}`}
                </option>
              ))}
              <option value="level=whole">whole replicas</option>
              {services.map((service) => (
                <option
                  key={service}
                  value={`level=whole&service=${service}`}
                >{`whole replicas: ${service}`}</option>
              ))}
            </select>
          </label>
          <button type="submit" class="primary">
            Open
          </button>
        </div>
      </form>
    </div>
  );
}

function openSeed(event: Event & { readonly currentTarget: HTMLFormElement }): void {
  event.preventDefault();
  const [seed, subject] = new FormData(event.currentTarget).values();
  if (typeof subject === "string") location.hash = `seed=${Number(seed)}&${subject}`;
}
