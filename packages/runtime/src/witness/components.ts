import { membersOf, type Message, type NodeId, type Ticks } from "@quorate/core";
import type { Call } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import type { WitnessTrouble } from "../api/status.ts";
import { WitnessKeeper } from "./keeper.ts";
import { decodeQuestion, encodeOfferedBytes } from "./messages.ts";
import { PausingTerms } from "./pausing-terms.ts";
import { Witness } from "./witness.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "peers" | "calls" | "members",
  CoreOf<"witness">
>;

/**
 * The components of a replica that deal with *witnesses*, the members that store the log but have no state machine.
 * `own` is the witness's side of the protocol, and `keeper` is the leader's. In a group without a witness, both stay
 * undefined.
 */
export class WitnessComponents {
  /** Present if this replica is a witness. */
  readonly own: Witness | undefined;
  readonly #components: UsedComponents;
  readonly #pausingTerms = new PausingTerms();
  #keeper: WitnessKeeper | undefined;

  constructor(components: UsedComponents) {
    this.#components = components;
    this.own = components.options.isWitness === true ? new Witness(components) : undefined;
  }

  /** Present while this replica has state, and leads a group with a witness. */
  get keeper(): WitnessKeeper | undefined {
    const { node, members } = this.#components;
    if (!members.mayHaveWitness) return undefined;
    if (node.role !== "leader" || this.own !== undefined) return (this.#keeper = undefined);
    if (this.#keeper?.term === node.term) return this.#keeper;
    const hasWitness = membersOf(node.confState).some((id) => members.isWitness(id));
    return (this.#keeper = hasWitness
      ? new WitnessKeeper(this.#components, this.#pausingTerms)
      : undefined);
  }

  /** See `WitnessKeeper.trouble`. Reading the status creates no keeper, which would send questions. */
  get trouble(): WitnessTrouble | undefined {
    const { role, term } = this.#components.node;
    return role === "leader" && this.#keeper?.term === term ? this.#keeper.trouble : undefined;
  }

  onTicks(count: Ticks): void {
    this.own?.onTicks(count);
    this.keeper?.onTicks(count);
  }

  /** The core has processed `message`. An acknowledgement may let commands pass that wait for admission. */
  onMessage(message: Message): void {
    this.own?.onMessage(message);
    if (this.#keeper === undefined) return;
    if (message.kind === "append-entries-response") {
      this.#components.calls.admission.onAcknowledged();
    } else if (message.kind === "append-entries-rejection") this.#keeper.onRejection(message.from);
  }

  /**
   * Answers a leader's call of `askWitness`. A member with state notes whether that leader pauses commands for
   * changes of the voters, and its empty answer shows that its release supports witnesses. Throws `malformed`.
   */
  onCall(from: NodeId, call: Call): void {
    if (this.own !== undefined) return this.own.onCall(from, call);
    const { term, payload, requestId } = call;
    const index = decodeQuestion(payload).pausesAfterIndex;
    if (term !== undefined && index !== undefined) this.#pausingTerms.add({ term, index });
    this.#components.peers.requests.answer(from, requestId, encodeOfferedBytes(undefined));
  }
}
