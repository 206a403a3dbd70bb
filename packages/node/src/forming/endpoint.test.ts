import { expect, onTestFinished, test, vi } from "vitest";
import { TcpEndpoint } from "./endpoint.ts";

test("a question that has reached a slow instance waits for its answer", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const endpoint = new TcpEndpoint({
    clusterId: "test",
    places: [{ host: "127.0.0.1", port: 0 }],
    advertise: undefined,
    discovery: { find: async () => [], close() {} },
    tls: undefined,
    connections: {},
    onRefused() {},
  });
  onTestFinished(async () => {
    await endpoint.close();
    vi.useRealTimers();
  });
  await endpoint.open(async (question) => {
    vi.advanceTimersByTime(1000 * (question[0] ?? 0));
    return question;
  });
  const askFor = (seconds: number): Promise<Uint8Array> =>
    endpoint.ask(endpoint.address, Uint8Array.of(seconds), 30_000);

  expect([...(await askFor(29))]).toEqual([29]);
  await expect(askFor(30)).rejects.toThrow(/^deadline_exceeded: .*may be blocked.*MTU/);
});
