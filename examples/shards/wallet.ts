import { replicated } from "quorate";

/** The accounts of one tenant. Each tenant has a group of its own with this state. */
export const wallet = replicated({
  initial: () => ({ balances: new Map<string, number>() }),
  commands: {
    deposit({ balances }, to: string, amount: number): void {
      balances.set(to, (balances.get(to) ?? 0) + amount);
    },
    /** Returns whether the account `from` had enough. */
    transfer({ balances }, from: string, to: string, amount: number): boolean {
      const balance = balances.get(from) ?? 0;
      if (balance < amount) return false;
      balances.set(from, balance - amount);
      balances.set(to, (balances.get(to) ?? 0) + amount);
      return true;
    },
  },
  queries: { balances: ({ balances }) => [...balances] },
});
