/**
 * The unit to which limits per client apply: an IPv4 address, or the network of an IPv6 address, since a
 * single machine may use any of its 2^64 addresses. All unknown addresses count as one client.
 */
export function clientAddressOf(remoteAddress: string | undefined): string {
  if (remoteAddress === undefined) return "unknown";
  if (!remoteAddress.includes(":")) return remoteAddress;
  const address = remoteAddress.replace(/%.*$/, "").replace(/^::ffff:(?=\d+\.)/, "");
  return address.includes(":") ? networkOf(address) : address;
}

/** The first four groups of an IPv6 address. */
function networkOf(address: string): string {
  const [head = "", tail] = address.split("::");
  const groups = head === "" ? [] : head.split(":");
  if (tail !== undefined) {
    const last = tail === "" ? [] : tail.split(":");
    while (groups.length + last.length < 8) groups.push("0");
    groups.push(...last);
  }
  return `${groups.slice(0, 4).join(":")}::/64`;
}
