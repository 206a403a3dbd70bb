// What both examples promise, as their visitors see it.
import assert from "node:assert/strict";
import { fetchFresh } from "../../processes/fetch.ts";
import { type App, password } from "./project.ts";

const authorization = `Basic ${btoa(`admin:${password}`)}`;

/** The text of a resource of the mounted dashboard; after a `POST`, if there is a `body`. */
export async function fromDashboard({ origin }: App, path: string, body?: object): Promise<string> {
  const response = await fetchFresh(`${origin}/admin/quorate${path}`, {
    headers: { authorization, "content-type": "application/json" },
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.equal(response.status, 200, `${path}: ${response.status} ${text.slice(0, 500)}`);
  return text;
}

/** The page is closed to strangers, and has its files. */
export async function checkPage(app: App): Promise<void> {
  assert.equal((await fetchFresh(`${app.origin}/admin/quorate/v1/kv`)).status, 401);
  const html = await fromDashboard(app, "");
  const [, script = ""] = /<script[^>]* src="[^"]*(\/assets\/[^"]+)"/.exec(html) ?? [];
  assert(
    (await fromDashboard(app, script)).includes("dashboard-worker"),
    `${script} is not the script`,
  );
}

/** One process has the job. Run from the page, it fails for the `count`th time, and the page says why. */
export async function checkFailingJob(app: App, count = 1): Promise<void> {
  const jobsWith = (pattern: RegExp): Promise<string> =>
    app.until(`the jobs match ${String(pattern)}`, async () => {
      const jobs = await fromDashboard(app, "/v1/coordination/jobs");
      return pattern.test(jobs) ? jobs : undefined;
    });
  await jobsWith(/"name":"invoices".*"processes":\["[^"]+"\]/);
  await fromDashboard(app, "/v1/coordination/jobs/run", { name: "invoices" });
  const recent = new RegExp(`"recent":\\[(\\{[^}]*no mail server for[^}]*\\},?){${count}}\\]`);
  assert.match(await jobsWith(recent), /job_failing/);
}

/** Of seven calls at once, five are allowed, and the others are told how long to wait. */
export async function checkRateLimit({ origin }: App): Promise<void> {
  const responses = await Promise.all(
    Array.from({ length: 7 }, () => fetchFresh(`${origin}/api/hello`)),
  );
  const answers = responses.map(({ status, headers }) => `${status} ${headers.has("retry-after")}`);
  assert.deepEqual(answers.toSorted(), [
    ...Array<string>(5).fill("200 false"),
    "429 true",
    "429 true",
  ]);
}
