import type { CallOptions } from "@quorate/runtime";
import type { LeaseId, Operation, RawStore, RawWriteOptions, RawWritten } from "@quorate/store";
import type { ReferenceStore, Step } from "../model/reference-store.ts";
import { CheckedStore } from "./checked-store.ts";
import type { ClientContext } from "./context.ts";

/** How much slower than the fastest clock that of a holder may be, as the guide has it. */
const rateMin = 0.9 / 1.1;

/** Remembers what one user of locks has asked for, to tell its own doing from that of others. */
export class HolderStore extends CheckedStore {
  /** Each grant and renewal, with the clocks at its call. */
  readonly asked: { id: LeaseId; nowMs: number; wallMs: number; fastestMs: number }[] = [];
  writesBegun = 0;
  writesEnded = 0;
  readonly #reference: ReferenceStore;
  /** The keys that it has deleted, and the leases that it has revoked. */
  readonly #givenUp = new Set<string>();

  constructor(context: ClientContext, { member, connection }: CheckedStore) {
    super(context, member, connection);
    this.#reference = context.reference;
  }

  override write(operation: Operation, options?: RawWriteOptions): ReturnType<RawStore["write"]> {
    if (operation.kind === "delete") this.#givenUp.add(operation.key);
    this.writesBegun += 1;
    return super.write(operation, options).finally(() => (this.writesEnded += 1));
  }

  override grant(id: LeaseId, ttlMs: number, options?: RawWriteOptions): Promise<RawWritten> {
    this.#note(id);
    return super.grant(id, ttlMs, options);
  }

  override renew(id: LeaseId, options?: CallOptions): Promise<number> {
    this.#note(id);
    return super.renew(id, options);
  }

  override revoke(id: LeaseId, options?: RawWriteOptions): Promise<RawWritten> {
    this.#givenUp.add(id);
    return super.revoke(id, options);
  }

  /** Whether `key` is gone through another client, or through clocks that differ by more than they may. */
  isRobbedOf(key: string, ttlMs: number): boolean {
    const step = this.#removalOf(key);
    if (step === undefined) return false;
    const { command } = step;
    if (command.kind === "revoke") return !this.#givenUp.has(command.id);
    if (command.kind !== "expire") return !this.#givenUp.has(key);
    const { clock } = this.connection;
    const isSkewed = this.asked.some(({ id, nowMs, wallMs, fastestMs }) => {
      const ownMs = Math.max(clock.now() - nowMs, clock.wall() - wallMs);
      const isOver = step.time.fastestMs - fastestMs >= ttlMs - 0.01;
      return id === command.id && isOver && ownMs < rateMin * ttlMs;
    });
    return isSkewed || this.#isReplaced(command.id);
  }

  /** Whether somebody has taken away what keeps late puts off a lease. */
  isUnguarded(id: LeaseId): boolean {
    return this.#removalOf(`_quorate/gates/${id}`) !== undefined || this.#isReplaced(id);
  }

  #isReplaced(id: LeaseId): boolean {
    const { steps } = this.#reference;
    return steps.filter(({ command }) => command.kind === "grant" && command.id === id).length > 1;
  }

  #removalOf(key: string): Step | undefined {
    const has = ({ keys }: Step["state"]): boolean => keys.some((one) => one.key === key);
    return this.#reference.steps.find(({ before, state }) => has(before) && !has(state));
  }

  #note(id: LeaseId): void {
    const { clock } = this.connection;
    const { fastestMs } = this.#reference.now();
    this.asked.push({ id, nowMs: clock.now(), wallMs: clock.wall(), fastestMs });
  }
}
