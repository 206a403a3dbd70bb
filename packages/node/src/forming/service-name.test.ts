import { expect, test } from "vitest";
import { isKubernetesService, serviceNameOf } from "./service-name.ts";

const pod =
  "nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local cluster.local\n";
const machine = "search eu-west-1.compute.internal\n";

test.each([
  ["app-peers", pod, "app-peers.shop"],
  ["app-peers.shop", pod, "app-peers.shop"],
  ["App-Peers.shop.svc", pod, "app-peers.shop"],
  ["app-peers.shop.svc.cluster.local.", pod, "app-peers.shop"],
  ["_peers._tcp.app-peers.shop.svc.cluster.local", pod, "app-peers.shop"],
  ["app-peers.staging", pod, "app-peers.staging"],
  ["app", machine, "app"],
  ["app.internal.example", machine, "app.internal.example"],
  ["10.0.0.4", pod, undefined],
  ["::1", pod, undefined],
  ["localhost", pod, undefined],
])("the service at %s (%#)", (host, resolverText, expected) => {
  expect(serviceNameOf(host, () => resolverText)).toBe(expected);
});

test.each([
  ["app.shop", "search shop.svc.cluster.local", true],
  ["app-0.app.shop", "search shop.svc.cluster.local", false],
  ["first.lan", "search lan", false],
])("%s with %j is a service of Kubernetes: %s", (name, text, expected) => {
  expect(isKubernetesService(name, () => text)).toBe(expected);
});
