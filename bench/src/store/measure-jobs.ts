import { freePorts } from "@quorate/app/testing";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";
import type { JobCosts } from "./job-process.ts";
import { figureOf } from "./measure-store.ts";

/** What 2,000 jobs cost in the only member of a group, and then in a client of it. */
export async function measureJobs(dir: string, isQuick: boolean): Promise<Figure[]> {
  const [peer = 0, http = 0] = await freePorts(2);
  const variables = {
    member: {
      QUORATE_CLUSTER: `127.0.0.1:${peer}`,
      QUORATE_HTTP: `127.0.0.1:${http}`,
      QUORATE_DATA_DIR: dir,
    },
    client: { QUORATE_CLUSTER: "", QUORATE_ENDPOINTS: `http://127.0.0.1:${http}` },
  };
  const figures: Figure[] = [];
  await ProcessGroup.with(async (processes) => {
    for (const [kind, env] of inSteps(Object.entries(variables))) {
      const program = new URL("job-process.js", import.meta.url);
      const child = processes.fork([program, "2000", isQuick ? "6000" : "30000"], { env });
      await child.nextMessage();
      child.send("measure");
      const { percent, residentMb, lastStartMs } = await child.nextMessage<JobCosts>();
      figures.push(
        figureOf(`2,000 idle jobs in a ${kind}`, "% of a core", [percent]),
        figureOf(`2,000 idle jobs in a ${kind}, resident`, "MB", [residentMb]),
        figureOf(`the last of 2,000 jobs starts in a ${kind}`, "ms", [lastStartMs]),
      );
    }
  });
  return figures;
}
