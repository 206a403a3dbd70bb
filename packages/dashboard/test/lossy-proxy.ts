import { type IncomingMessage, request as send } from "node:http";
import { pipeline } from "node:stream";
import { buffer } from "node:stream/consumers";
import { listening } from "../../app/test/mounts.ts";

/** A proxy that loses the answers to actions, after the server has carried them out. */
export interface LossyProxy {
  readonly url: string;
  /**
   * What it does after it has lost the answer to a `POST`: it sends the request again and passes the second
   * answer on, or it answers with status 504. With `pass`, it loses nothing.
   */
  mode: "repeat" | "give-up" | "pass";
}

/** A proxy in front of the server at `target`, for the running test. */
export async function lossyProxy(target: string): Promise<LossyProxy> {
  const { url } = await listening((request, response) => {
    const { method, headers } = request;
    const gone = new AbortController();
    response.once("close", () => gone.abort());
    const forward = (body: Buffer): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        const options = { method, headers, signal: gone.signal, agent: false };
        send(target + (request.url ?? ""), options, resolve)
          .on("error", reject)
          .end(body);
      });
    const serve = async (): Promise<void> => {
      const mode = method === "POST" ? proxy.mode : "pass";
      const body = await buffer(request);
      if (mode !== "pass") await buffer(await forward(body));
      if (mode === "give-up") return void response.writeHead(504).end();
      const answer = await forward(body);
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      pipeline(answer, response, () => {});
    };
    serve().catch(() => response.destroy());
  });
  const proxy: LossyProxy = { url, mode: "repeat" };
  return proxy;
}
