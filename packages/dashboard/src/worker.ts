import { shown } from "@quorate/core";
import { isWholeScenario } from "@quorate/sim";
import type { Origin, Run } from "./runs/run.ts";
import { type Request, Session } from "./runs/session.ts";
import { groupRun, scenarioRun, seedRun } from "./sandbox/origins.ts";
import { stories } from "./stories/catalogue.ts";
import { storyText } from "./stories/texts.ts";

// The page starts a worker for each run, so that nothing outlives the run, and a long one holds up no frame.
const session = new Session(open);
addEventListener("message", ({ data }: MessageEvent<Request>) => {
  void session.answer(data).then((reply) => postMessage(reply, {}));
});

/** Whole replicas and flight records need much more code than the core, so that is loaded on demand. */
async function open(origin: Origin): Promise<Run> {
  switch (origin.kind) {
    case "group":
      return groupRun(origin);
    case "story": {
      const [text, story] = [
        storyText(origin.name),
        stories.find(({ name }) => name === origin.name),
      ];
      if (text !== undefined && story !== undefined) return scenarioRun(text, story.title);
      const names = stories.map(({ name }) => name).join(", ");
      throw new RangeError(`there is no story ${shown(origin.name)}, only ${names}`);
    }
    case "scenario":
      if (!isWholeScenario(origin.text)) return scenarioRun(origin.text, "A scenario");
      return (await import("./records/whole.ts")).wholeScenarioRun(origin.text);
    case "core-seed":
      return seedRun(origin.seed, origin.flaw);
    case "whole-seed":
      return (await import("./records/whole.ts")).wholeSeedRun(origin.seed, origin.service);
    case "flight":
      return (await import("./records/flight.ts")).flightRun(origin.bytes);
  }
}
