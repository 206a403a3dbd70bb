import { RaftError, type Replica } from "quorate";

/** With these codes nothing happened, and the same command may succeed a little later. */
const passing: readonly string[] = ["unavailable", "busy", "disk_full", "superseded"];

/** Resolves with a token: a read with it, anywhere, sees this deposit. */
export async function deposit(
  replica: Replica<string, number>,
  account: string,
  amount: number,
): Promise<number> {
  for (;;) {
    try {
      const { index, result } = await replica.propose(Buffer.from(`${account} ${amount}`));
      if (Buffer.from(result).toString() === "refused") throw new RangeError("not enough");
      return index;
    } catch (error) {
      if (!(error instanceof RaftError && passing.includes(error.code))) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/** Five ways to look at one account, from the strictest to the cheapest. */
export async function look(
  replica: Replica<string, number>,
  account: string,
  token: number,
): Promise<number[]> {
  const reads = [
    await replica.read(account),
    await replica.read(account, { consistency: "lease" }),
    await replica.read(account, { consistency: "local", atLeast: token }),
    await replica.read(account, { consistency: "local", stalenessMsMax: 1000 }),
    await replica.read(account, { consistency: "local" }),
  ];
  return reads.map(({ answer }) => answer);
}
