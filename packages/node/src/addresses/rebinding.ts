import { isIP } from "node:net";

// A website can make its own name point at the loopback address, and then send any request through the
// browser of somebody who works on this machine (DNS rebinding). A browser always says which name it used.

/** Whether a connection has come to a loopback address of this machine. */
export function isAtLoopback({
  localAddress = "",
}: {
  readonly localAddress?: string | undefined;
}): boolean {
  return localAddress === "::1" || /^(::ffff:)?127\./.test(localAddress);
}

/**
 * Returns the name in a `host` header if it may be the name of a website, and undefined otherwise.
 * A name without a dot cannot be one: machines on a local network have such names, and many resolve
 * their own name to the loopback address.
 */
export function siteNameIn(host: string): string | undefined {
  const name = host.replace(/:\d*$/, "").toLowerCase();
  if (!name.includes(".") || name.endsWith(".localhost")) return undefined;
  return isIP(name.replace(/^\[(.*)\]$/, "$1")) === 0 ? name : undefined;
}
