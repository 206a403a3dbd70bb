import { isPeerAddress } from "@quorate/node";

/** The `HOST:PORT` in the URL of a peer; undefined unless it is `http` or `https`, and has nothing else. */
export function addressOfPeerUrl(url: string): string | undefined {
  const address = /^https?:\/\/(.*)$/.exec(url)?.[1];
  return address !== undefined && isPeerAddress(address) ? address : undefined;
}
