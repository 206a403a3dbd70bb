import type { RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import type { RawStore } from "@quorate/store";
import type { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { StorePlatform } from "../src/front/platform.ts";

/** The store of an application in the process of one of `members`. */
export function storeOfMember(
  { clock }: Members,
  { id, store }: { id: number; store: RawStore },
  warn?: (error: RaftError) => void,
  counterTable?: StorePlatform["counterTable"],
): Store {
  const random = new SeededRandom(id + clock.now());
  const newAbortController = (): AbortController => new AbortController();
  return storeOn(
    {
      clock,
      random,
      encodeText: String,
      decodeText: (bytes) => Buffer.from(bytes).toString(),
      newAbortController,
      counterTable,
      ...(warn && { warn }),
    },
    store,
  );
}
