import type { Ticks } from "@quorate/core";

/**
 * Times the pause in which a leader appends no commands, so that the new voters can get its whole log before a change
 * of the voters (see `VoterChanges`). A pause lasts for at most an election timeout. If it ends without the change, a
 * backoff of one election timeout follows, in which no change can pause commands. So a change that cannot succeed
 * does not starve commands.
 */
export class CommandPause {
  readonly #timeoutTicks: Ticks;
  #phase: "idle" | "paused" | "backing-off" = "idle";
  /** How long the present phase has lasted. */
  #ticks: Ticks = 0;
  #isRequested = false;

  constructor(electionTimeoutTicks: Ticks) {
    this.#timeoutTicks = electionTimeoutTicks;
  }

  /** Whether commands must wait. */
  get isOn(): boolean {
    return this.#phase === "paused";
  }

  /** Whether the pause will end with the next tick, so that this is the last chance for the change. */
  get isEnding(): boolean {
    return this.isOn && this.#ticks + 1 >= this.#timeoutTicks;
  }

  /** Begins a pause, except during the backoff. The pause lasts only while this is called between any two ticks. */
  request(): void {
    if (this.#phase === "idle") this.#enter("paused");
    this.#isRequested = true;
  }

  /** Ends the pause without a backoff, because the change was proposed. */
  succeed(): void {
    if (this.isOn) this.#enter("idle");
  }

  onTicks(count: Ticks): void {
    if (this.isOn && (this.isEnding || !this.#isRequested)) this.#enter("backing-off");
    else this.#ticks += count;
    if (this.#phase === "backing-off" && this.#ticks >= this.#timeoutTicks) this.#enter("idle");
    this.#isRequested = false;
  }

  #enter(phase: "idle" | "paused" | "backing-off"): void {
    this.#phase = phase;
    this.#ticks = 0;
  }
}
