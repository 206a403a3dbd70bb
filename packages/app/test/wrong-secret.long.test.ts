// Real processes that restart with their data and another secret, while their group goes on running.
import { newSecret } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import { expectOneGroup, Platform, type Pod } from "./platform.ts";

/** Starts three pods that have the key "a", and kills one of them. */
async function afterKill(context: TestContext) {
  const platform = await Platform.open(context);
  const [killed, ...running] = await platform.startThree();
  await killed.seesVoters(3);
  await killed.ask("put a");
  await platform.stop([killed], "SIGKILL");
  return { platform, running, killed, wrong: { QUORATE_SECRET: newSecret() } };
}

/** Expects that `pod` names the secret, and gives no advice that would lead to a second group. */
async function expectRefusal({ expect }: TestContext, pod: Pod): Promise<void> {
  const advice = /quorate continue|QUORATE_ON_LOSS=continue|QUORATE_IGNORE/;
  await pod.says(
    new RegExp(`has another secret.* do not order this instance to continue|${advice.source}`),
  );
  expect(pod.process.output).not.toMatch(advice);
}

describe.concurrent("an instance with a wrong secret", { timeout: 360_000 }, () => {
  test("names it, as does a new one beside it, and returns with the right one", async (context) => {
    const { platform, running, killed, wrong } = await afterKill(context);
    const { host } = killed;
    const restarted = platform.start({ host, copyOf: killed.dataDir, variables: wrong });
    await expectRefusal(context, restarted);
    const fresh = platform.start({ variables: wrong });
    await expectRefusal(context, fresh);
    await platform.stop([restarted, fresh], "SIGKILL");
    const mended = await platform.start({ host, copyOf: restarted.dataDir }).ready();
    await expectOneGroup(context, [...running, mended], "a");
  });

  test("names it at a new address", async (context) => {
    const { platform, killed, wrong } = await afterKill(context);
    await expectRefusal(context, platform.start({ copyOf: killed.dataDir, variables: wrong }));
  });

  test("names it if only its log knows where the others are", async (context) => {
    const { platform, running, killed, wrong } = await afterKill(context);
    for (const { host } of running) platform.unlist(host);
    const variables = { ...wrong, QUORATE_ON_LOSS: "stop" };
    const restarted = platform.start({ host: killed.host, copyOf: killed.dataDir, variables });
    await expectRefusal(context, restarted);
  });
});
