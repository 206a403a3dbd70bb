import type { Entry, StateMachine } from "quorate";

/** A command is text, such as `alice -5`. Its result is the new balance, or `refused`. */
export class Ledger implements StateMachine<string, number> {
  readonly #balances = new Map<string, number>();

  apply(entries: readonly Entry[]): Uint8Array[] {
    return entries.map((entry) => {
      const [account = "", text] = Buffer.from(entry.data).toString().split(" ");
      const balance = (this.#balances.get(account) ?? 0) + Number(text);
      if (!Number.isSafeInteger(balance) || balance < 0) return Buffer.from("refused");
      this.#balances.set(account, balance);
      return Buffer.from(String(balance));
    });
  }

  query(account: string): number {
    return this.#balances.get(account) ?? 0;
  }
}
