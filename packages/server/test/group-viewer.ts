import { get, type IncomingMessage } from "node:http";
import type { GroupUpdate, MemberUpdate } from "@quorate/runtime";
import { onTestFinished } from "vitest";
import { until } from "../../node/test/until.ts";

/** A client of `GET /v1/group` for the running test, with all that it has received. */
export class GroupViewer {
  readonly response: IncomingMessage;
  readonly updates: GroupUpdate[] = [];
  /** Resolves, once the stream is over, with all that was no update. */
  readonly ended: Promise<string>;

  private constructor(response: IncomingMessage) {
    this.response = response;
    let [rest, other] = ["", ""];
    response.setEncoding("utf8").on("data", (piece: string) => {
      const events = (rest + piece).split("\n\n");
      rest = events.pop() ?? "";
      for (const event of events) {
        const [, data] = /^event: group\ndata: (.*)$/.exec(event) ?? [];
        if (data === undefined) other += event;
        else this.updates.push(JSON.parse(data) as GroupUpdate);
      }
    });
    this.ended = new Promise((resolve) => {
      response.on("error", () => {}).once("close", () => resolve(other + rest));
    });
  }

  static open({ url }: { readonly url: string }, headers = {}): Promise<GroupViewer> {
    return new Promise((resolve, reject) => {
      const request = get(`${url}/v1/group`, { headers }, (response) => {
        resolve(new GroupViewer(response));
      }).on("error", reject);
      onTestFinished(() => void request.destroy());
    });
  }

  /** Waits until the latest update is one that `accept` takes, and returns it. */
  async sees(what: string, accept: (update: GroupUpdate) => boolean): Promise<GroupUpdate> {
    let found: GroupUpdate | undefined;
    await until(what, () => (found = this.updates.slice(-1).find(accept)) !== undefined);
    if (found === undefined) throw new Error(what);
    return found;
  }

  /** Waits until the members are as `expected` says: `1:present 2:down 3:unseen`. */
  seesMembers(expected: string): Promise<GroupUpdate> {
    return this.sees(expected, (update) => presenceIn(update) === expected);
  }

  /** All samples and events about member `id` so far. */
  newsOf(id: number): Pick<MemberUpdate, "samples" | "events"> {
    const all = this.updates.flatMap(({ members }) => members.filter((each) => each.id === id));
    return {
      samples: all.flatMap(({ samples }) => samples),
      events: all.flatMap(({ events }) => events),
    };
  }
}

/** Which members answer: `1:present 2:down 3:unseen`. */
export function presenceIn({ members }: GroupUpdate): string {
  return members.map(({ id, silence }) => `${id}:${silence?.kind ?? "present"}`).join(" ");
}
