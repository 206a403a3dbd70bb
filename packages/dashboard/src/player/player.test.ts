import { expect, onTestFinished, test, vi } from "vitest";
import { type Request, Session } from "../runs/session.ts";
import { scenarioRun } from "../sandbox/origins.ts";
import { storyText } from "../stories/texts.ts";
import { Player } from "./player.ts";

/** A player of the election story, whose worker answers only when it is told to. */
async function opened(position: number) {
  const session = new Session(() => Promise.resolve(scenarioRun(storyText("election") ?? "", "")));
  const requests: Request[] = [];
  const worker = Object.assign(new EventTarget(), {
    postMessage: (request: Request) => requests.push(request),
    terminate: () => {},
  });
  vi.stubGlobal("Worker", function () {
    return worker;
  });
  vi.stubGlobal("document", { baseURI: "http://localhost/" });
  vi.stubGlobal("requestAnimationFrame", () => 0);
  vi.stubGlobal("cancelAnimationFrame", () => {});
  const player = new Player({ origin: { kind: "story", name: "election" }, edits: [], position });
  onTestFinished(() => {
    player.close();
    vi.unstubAllGlobals();
  });
  const answerAll = async (): Promise<void> => {
    for (let request = requests.shift(); request; request = requests.shift()) {
      worker.dispatchEvent(new MessageEvent("message", { data: await session.answer(request) }));
    }
  };
  await answerAll();
  return { player, answerAll };
}

test("tells the chapter that was asked for while an earlier request was under way", async () => {
  const { player, answerAll } = await opened(62);
  expect(player.chapter.value).toBe(2);
  player.step(1);
  player.tell(1, true);
  await answerAll();
  expect([player.chapter.value, player.moment.value?.position]).toEqual([1, 50]);
});

test("makes an edit after one that is under way, and not instead of it", async () => {
  const { player, answerAll } = await opened(109);
  player.edit("write", 1);
  player.edit("crash", 1);
  await answerAll();
  expect(player.edits.value).toEqual([
    { at: 109, act: "write", target: 1 },
    { at: 110, act: "crash", target: 1 },
  ]);
  expect(player.moment.value?.scene.nodes[0]).toMatchObject({
    presence: "down",
    status: { last: { index: 2 } },
  });
});
