import { DigestBudget, ElectionQueue, openInnerReplica } from "@quorate/runtime";
import type { Links } from "../api/links.ts";
import { CatalogNetwork } from "./catalog-network.ts";
import { CopyNetwork } from "./copy-network.ts";
import { type LinksOptions, Switchboard } from "./switchboard.ts";

/**
 * Creates the links of a host, which multiplex the traffic of all its groups over one connection to each
 * other host. The replicas that are opened through them also share the host's health measurements, one budget
 * for checksums of their states, and one queue for elections.
 *
 * Nothing is sent, and no timer runs, until `catalogNetwork` is opened. That is the network of the catalog,
 * the group whose members are the hosts.
 */
export function openLinks(options: LinksOptions): Links {
  const { clock, tickMs } = options;
  const board = new Switchboard(options);
  board.listeners.add((host) => board.health.failback.onFailure(host));
  const shared = {
    hostHealth: board.health,
    digestBudget: new DigestBudget(),
    elections: new ElectionQueue(clock, options),
  };
  return {
    catalogNetwork: new CatalogNetwork(options.network, board),
    openCopy: (group, { onNetworkOpen, ...copy }) => {
      const network = new CopyNetwork(group, copy.id, board, onNetworkOpen);
      return openInnerReplica(
        { ...copy, network, clock, tickMs },
        { liveness: network, ...shared },
      );
    },
    ask: (to, kind, request, timeoutMs) => board.requests.ask(to, kind, request, timeoutMs),
    serve: (kind, handler) => board.requests.serve(kind, handler),
    isAlive: (host) => board.isAlive(host),
    returnWaitMs: (host) => board.health.failback.waitMs(host),
    onLinkEnded: (listener) => void board.endListeners.push(listener),
    onLiveness: (listener) => {
      // The listener is wrapped, since the same one may be added twice, and each is removed separately.
      const added = (host: number): void => listener(host);
      board.listeners.add(added);
      return () => board.listeners.delete(added);
    },
  };
}
