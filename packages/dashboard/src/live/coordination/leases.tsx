import type { LeaseStatus } from "@quorate/coordinate";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { call } from "../calls/call.ts";
import { useAttempt } from "../calls/dialog.tsx";
import { duration, sentence } from "../calls/words.ts";
import { bytesIn, type BytesJson, keyLink } from "../keys/bytes.ts";
import { KeyText } from "../keys/spelling.tsx";
import { useList } from "./lists.ts";
import { Listed } from "./parts.tsx";

const empty = [
  "There is no lease. Locks and jobs take their own, and so does a key that expires:",
  'await store.put("session/1", user, { ttlMs: 60_000 });',
] as const;

/** The leases of the group, with the time that each has left. */
export function Leases(): VNode {
  return (
    <section class="card" aria-label="Leases">
      <h2>Leases</h2>
      <Listed list={useList("leases", {})} empty={empty}>
        {({ items }) => (
          <table class="listing leases">
            <thead>
              <tr>
                {["Id", "Time to live", "Left", "Keys"].map((title) => (
                  <th scope="col">{title}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {items.map((lease) => (
                <LeaseRow key={lease.id} lease={lease} />
              ))}
            </tbody>
          </table>
        )}
      </Listed>
    </section>
  );
}

const keyCountMax = 20;

function LeaseRow({ lease: { id, ttlMs, leftMs } }: { readonly lease: LeaseStatus }): VNode {
  const [keys, setKeys] = useState<readonly BytesJson[] | undefined>(undefined);
  const { error, start } = useAttempt();
  const read = async (signal: AbortSignal): Promise<void> =>
    setKeys((await call<{ keys: BytesJson[] }>(`v1/leases/${id}?keys=true`, signal)).keys);
  return (
    <tr>
      <th scope="row">
        <code>{id}</code>
      </th>
      <td data-title="lives">{duration(ttlMs)}</td>
      <td data-title="left">{duration(leftMs)}</td>
      <td class="wide">
        <details onToggle={({ currentTarget }) => currentTarget.open && start(read)}>
          <summary>Show its keys</summary>
          {error && <p class="error">{sentence(error.message)}</p>}
          {keys?.length === 0 && <p class="muted">It has none.</p>}
          {keys
            ?.slice(0, keyCountMax)
            .map(bytesIn)
            .map((key) => (
              <p>
                <a href={keyLink(key)}>
                  <KeyText bytes={key} />
                </a>
              </p>
            ))}
          {keys && keys.length > keyCountMax && (
            <p class="muted">and {formatCount(keys.length - keyCountMax)} more</p>
          )}
        </details>
      </td>
    </tr>
  );
}
