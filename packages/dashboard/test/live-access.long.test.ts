import { expect, test } from "vitest";
import { Authority } from "../../node/test/certificates.ts";
import { Cluster, type ClusterNode } from "../../cli/test/cluster.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { shown } from "../../server/test/served-store.ts";
import { until } from "../../node/test/until.ts";
import { control } from "../../server/test/users.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { press, sees, verdict } from "./live-page.ts";

async function startNode(options: readonly string[]): Promise<ClusterNode> {
  const [node] = (await Cluster.start(1, options)).nodes;
  if (node === undefined) throw new Error("a cluster of one has a node");
  await until("the node listens", () => node.hasLogged("node 1 serves"));
  return node;
}

test("the page asks for a token, keeps it for the tab alone, and offers what it allows", async () => {
  const [writing, reading] = ["w".repeat(32), "r".repeat(32)];
  const secrets = await SecretFiles.create();
  const node = await startNode([
    "--token-file",
    await secrets.write("tokens", `${writing}\n${reading} read-only\n`),
  ]);
  const page = await openPage(`${node.url}/#keys`, { expectedErrors: [/status of 401/] });
  const enter = async (token: string): Promise<void> => {
    await page.getByLabel("Token").fill(token);
    await page.keyboard.press("Enter");
  };
  const stored = () =>
    page.evaluate(() => [Object.values(sessionStorage), localStorage.length, document.cookie]);

  await enter("x".repeat(32));
  await sees(page.getByRole("alert"), "does not know this token");
  await expectAccessible(page);
  await enter(` ${writing} `);
  await press(page, "New key");
  await page.keyboard.type("greeting");
  await press(page, "Save");
  await page.getByRole("heading", { name: "greeting" }).waitFor();
  await page.reload();
  await page.getByRole("button", { name: "Edit" }).waitFor();
  expect(await stored()).toEqual([[writing], 0, ""]);

  await press(page, "Forget token");
  await sees(page, "This node needs a token");
  expect(await stored()).toEqual([[], 0, ""]);
  await enter(reading);
  await sees(page, "Read-only token");
  await page.locator(".keys").getByText("greeting").click();
  await sees(page.locator(".detail"), "0 bytes");
  const writers = page.getByRole("button", { name: /New key|Edit|Delete|…/ });
  expect(await writers.count()).toBe(0);
  await page.evaluate(() => (location.hash = "#live"));
  await page.locator(".members").waitFor();
  await verdict(page, /Node 1 leads/);
  expect(await writers.count()).toBe(0);

  await secrets.write("tokens", writing);
  node.process.signal("SIGHUP");
  await sees(page.getByRole("alert"), "does not know this token");
  expect(await page.locator(".members").count()).toBe(0);

  await secrets.write("tokens", reading);
  node.process.signal("SIGHUP");
  const headers = { authorization: `Bearer ${reading}` };
  await until("it is good", async () => (await fetch(`${node.url}/v1/status`, { headers })).ok);
  await enter(reading);
  await page.getByRole("link", { name: "Keys" }).click();
  await press(page, "New key");
  await page.keyboard.type("unsaved");
  await page.route("**/v1/**", () => {});
  await press(page, "Forget token");
  await sees(page, "Asking the group");
  expect(await page.locator("main").textContent()).not.toContain("greeting");
  await page.unrouteAll();
  await page.getByLabel("Token").waitFor();
  await enter(reading);
  await sees(page, "greeting");
  expect(await page.locator(".editor").count()).toBe(0);
});

test("the page logs in as a user of the store, and offers what the user may do", async () => {
  const { url, member } = await shown();
  await member.write({ kind: "put", key: "a/greeting", value: "hello" });
  await control(member);
  const page = await openPage(`${url}/#keys`, { expectedErrors: [/status of 40[13]/] });
  const logIn = async (user: string, password: string): Promise<void> => {
    await page.getByLabel("User").fill(user);
    await page.getByLabel("Password").fill(password);
    await press(page, "Log in");
  };

  await logIn("ann", "wrong");
  await sees(page.getByRole("alert"), "password is wrong");
  await expectAccessible(page);
  await logIn("ann", "secret");
  await sees(page.getByRole("alert"), "Enter a prefix that you may read");
  await page.evaluate(() => (location.hash = "#keys&prefix=a/"));
  await sees(page, "greeting");
  await page.evaluate(() => (location.hash = "#live"));
  await page.locator(".members").waitFor();
  const operations = page.getByRole("button", { name: /…/ });
  expect(await operations.count()).toBe(0);

  await press(page, "Log out");
  await page.getByRole("link", { name: /Log in/ }).click();
  await logIn("root", "secret");
  await sees(page, "Logged in as root");
  await page.evaluate(() => (location.hash = "#live"));
  await operations.first().waitFor();
});

test("the page explains that a client certificate is missing", async () => {
  const secrets = await SecretFiles.create();
  const authority = await Authority.create();
  const { cert, key } = await secrets.writeCertified("node", await authority.issue("node"));
  const ca = await secrets.write("ca.pem", authority.ca);
  const node = await startNode(["--tls-cert", cert, "--tls-key", key, "--tls-ca", ca]);
  const page = await openPage(node.url.replace("http", "https"), {
    ignoreHTTPSErrors: true,
    expectedErrors: [/status of 403/],
  });
  await sees(page, "This node needs a client certificate");
  await sees(page, "--tls-ca");
});
