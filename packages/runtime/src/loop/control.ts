import type { Message, RaftError } from "@quorate/core";
import type { CallOptions } from "../api/replica.ts";

/** What the parts of a replica may ask of its loop. */
export interface LoopControl {
  /** The core has new work: a pump must be scheduled. */
  wake(): void;
  /** Runs `work`, which something outside delayed, as a separate event. */
  resume(work: () => void): void;
  /** The same, and if that needs a pump, it follows at once: nothing more is expected to come with it. */
  resumeAtOnce(work: () => void): void;
  /** Messages wait in the outbox. */
  send(): void;
  /** The replica cannot continue. */
  fail(error: Error): void;
  onPersisted(number: number, messages: readonly Message[]): void;
  onFull(): void;
  onRecovered(): void;
  /** Why no command or change is accepted now; undefined if it is. */
  proposalRefusal(): RaftError | undefined;
  /** Why no call is accepted now, or not one with these options; undefined if it is. */
  refusalOf(options: CallOptions): RaftError | undefined;
  /** Whether this leader starts no reads. */
  isSilent(): boolean;
  /** Whether answers may still be sent. */
  maySend(): boolean;
}
