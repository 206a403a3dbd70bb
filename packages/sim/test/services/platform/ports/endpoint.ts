import { type NodeId, RaftError } from "@quorate/core";
import { type Endpoint, formingTimes } from "@quorate/forming";
import type { Network } from "@quorate/runtime";
import type { FrameNetwork } from "../../../../src/whole/ports/frame-network.ts";
import type { Life, Timeline } from "../../../../src/whole/ports/timeline.ts";
import type { Addresses } from "./addresses.ts";
import type { Dns } from "./dns.ts";

/** What a world gives an endpoint. */
export interface EndpointWorld {
  readonly timeline: Timeline;
  readonly network: FrameNetwork;
  readonly addresses: Addresses<SimulatedEndpoint>;
  readonly dns: Dns;
  /** Reports something that must never happen. The run ends with the first such error. */
  broken(error: unknown): void;
}

/** The process of an endpoint. */
interface EndpointOwner {
  readonly life: Life;
  readonly setup: { readonly address: string; readonly clusterId: string };
  /** The process asks or answers a question. */
  onQuestion(): void;
  /** A replica of the process has opened its log. `origin` is in hexadecimal. */
  onOpened(origin: string, id: NodeId, incarnation: Uint8Array): void;
}

/** The port on which an instance discovers the others, asks them questions and runs its replicas. */
export class SimulatedEndpoint implements Endpoint {
  readonly address: string;
  readonly life: Life;
  readonly #world: EndpointWorld;
  readonly #owner: EndpointOwner;
  #answer: ((question: Uint8Array) => Promise<Uint8Array>) | undefined;

  constructor(world: EndpointWorld, owner: EndpointOwner) {
    this.#world = world;
    this.#owner = owner;
    this.address = owner.setup.address;
    this.life = owner.life;
  }

  async open(answer: (question: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    this.#answer = answer;
    if (this.life.isAlive) this.#world.addresses.listen(this);
  }

  discover(): Promise<readonly string[]> {
    const { timeline, addresses, dns } = this.#world;
    return new Promise((resolve, reject) => {
      const answer = (): void => {
        const found = dns.answer(this.address);
        if (found === undefined) reject(new RaftError("unavailable", "the name server fails"));
        else resolve(found);
      };
      timeline.add(2 * addresses.delayUs, "link", answer, this.life);
    });
  }

  isExpected(): boolean {
    return true;
  }

  ask(address: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const world = this.#world;
    return new Promise((resolve, reject) => {
      if (!this.life.isAlive) return;
      this.#owner.onQuestion();
      world.addresses.exchange<Uint8Array | RaftError>(
        this.life,
        { address, timeoutMs, connectMs: formingTimes.connect },
        (listener, reply) => {
          listener.#owner.onQuestion();
          listener.#answer?.(question).then(reply, (error: unknown) => {
            if (error instanceof RaftError) reply(error);
            else world.broken(error);
          });
        },
        (outcome) => {
          if (outcome instanceof Uint8Array) resolve(outcome);
          else if (outcome instanceof RaftError) reject(outcome);
          else if (outcome === "refused") reject(new RaftError("unavailable", "nothing listens"));
          else reject(new RaftError("deadline_exceeded", "it does not answer"));
        },
      );
    });
  }

  network(id: NodeId): Network {
    const { address, clusterId } = this.#owner.setup;
    const network = this.#world.network.network(this.life, { id, address, clusterId });
    let origin = "";
    return {
      ...network,
      setOrigin(given) {
        origin = given.id.toHex();
        network.setOrigin?.(given);
      },
      open: (receiver, incarnation = new Uint8Array(0)) => {
        if (this.life.isAlive) this.#owner.onOpened(origin, id, incarnation);
        return network.open(receiver, incarnation);
      },
    };
  }

  async close(): Promise<void> {
    if (this.life.isAlive) this.#world.addresses.unlisten(this.life.node, "refused");
  }
}
