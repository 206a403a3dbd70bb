import { at } from "@quorate/core";
import type { Receiver } from "@quorate/runtime";
import {
  LoopbackHub,
  ManualClock,
  networkConformance,
  SeededRandom,
} from "@quorate/runtime/testing";
import { describe, test } from "vitest";
import { CatalogNetwork } from "./catalog-network.ts";
import { CopyNetwork } from "./copy-network.ts";
import { Switchboard } from "./switchboard.ts";

const ignore = (): void => {};
const deaf: Receiver = {
  onFrame: ignore,
  onConnected: ignore,
  onDisconnected: ignore,
  onRemoved: ignore,
  onPeerSeen: ignore,
};

describe("the network of a copy", () => {
  networkConformance(test, async () => {
    const clock = new ManualClock();
    const hub = new LoopbackHub(clock);
    const ids = [1, 2, 3];
    const boards: Switchboard[] = [];
    for (const id of ids) {
      const network = hub.network(id);
      const random = new SeededRandom(id);
      const times = { tickMs: 10, electionTimeoutTicks: 10 };
      const board = new Switchboard({ id, network, clock, random, ...times });
      boards.push(board);
      await new CatalogNetwork(network, board).open(deaf);
    }
    return {
      network: (id) => {
        const network = new CopyNetwork(7, id, at(boards, id - 1));
        network.setPeers(ids.map((peer) => ({ id: peer, address: "", incarnation: undefined })));
        return network;
      },
      address: () => "",
      until: async (condition) => {
        for (let ms = 0; !condition(); ms++) {
          if (ms > 10_000) throw new Error(`never: ${condition.toString()}`);
          await Promise.resolve();
          clock.runDeferred();
          clock.advance(1);
        }
      },
      close: async () => {},
    };
  });
});
