import { type NodeId, RaftError } from "@quorate/core";
import { type Endpoint, formingTimes } from "@quorate/forming";
import type { Network } from "@quorate/runtime";
import type { Life } from "../../ports/timeline.ts";
import type { Dns } from "./dns.ts";
import { AddressNetwork, type NetworkOwner, type NetworkWorld } from "./network.ts";
import type { Wires } from "./wires.ts";

/** What a world gives an endpoint. */
export interface EndpointWorld extends NetworkWorld {
  readonly wires: Wires<SimulatedEndpoint>;
  readonly dns: Dns;
  broken(error: unknown): void;
}

/** The port of one process on the wires. */
export class SimulatedEndpoint implements Endpoint, NetworkOwner {
  readonly address: string;
  readonly life: Life;
  readonly clusterId: string;
  current: AddressNetwork | undefined;
  snapshotMs = 0;
  /** Called for each question that it asks or answers. */
  onQuestion: () => void = () => {};
  readonly #world: EndpointWorld;
  #answer: ((question: Uint8Array) => Promise<Uint8Array>) | undefined;

  constructor(world: EndpointWorld, own: Pick<NetworkOwner, "address" | "life" | "clusterId">) {
    this.#world = world;
    this.address = own.address;
    this.life = own.life;
    this.clusterId = own.clusterId;
  }

  async open(answer: (question: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    this.#answer = answer;
    if (this.life.isAlive) this.#world.wires.listen(this);
  }

  discover(): Promise<readonly string[]> {
    const { wires, dns } = this.#world;
    return new Promise((resolve, reject) => {
      const answer = (): void => {
        const addresses = dns.answer(this.address);
        if (addresses === undefined) reject(new RaftError("unavailable", "the name server fails"));
        else resolve(addresses);
      };
      wires.timeline.add(2 * wires.delayUs, "link", answer, this.life);
    });
  }

  ask(address: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const world = this.#world;
    return new Promise((resolve, reject) => {
      if (!this.life.isAlive) return;
      this.onQuestion();
      world.wires.exchange<Uint8Array | RaftError>(
        this,
        { address, timeoutMs, connectMs: formingTimes.connect },
        (listener, reply) => {
          listener.onQuestion();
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
    return (this.current = new AddressNetwork(this.#world, this, id));
  }

  async close(): Promise<void> {
    this.#world.wires.unlisten(this, false);
  }
}
