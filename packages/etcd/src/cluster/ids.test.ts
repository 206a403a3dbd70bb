import { expect, test } from "vitest";
import { clusterIdOf, groupNameOf, memberIdOf, nodeIdOf } from "./ids.ts";

test("a member and a cluster with all defaults have the ids that etcd gives them", () => {
  const id = memberIdOf(["http://localhost:2380"], "etcd-cluster");
  expect(id).toBe(0x8e9e05c52164694dn);
  expect(clusterIdOf(groupNameOf([id]))).toBe(0xcdf818194e3a8c32n);
  expect(nodeIdOf(id)).toBe(0x1e05c52164694d);
});

test("three members and their cluster have the ids that etcd gives them, in any order", () => {
  const ids = [1, 2, 3].map((at) => memberIdOf([`http://127.0.0.1:${at}2380`], "etcd-cluster-1"));
  expect(ids).toEqual([0x8211f1d0f64f3269n, 0x91bc3c398fb3c146n, 0xfd422379fda50e48n]);
  expect(clusterIdOf(groupNameOf(ids.toReversed()))).toBe(0xef37ad9dc622a7c4n);
  expect(memberIdOf(["http://b:1", "http://a:1"], "")).toBe(
    memberIdOf(["http://a:1", "http://b:1"], ""),
  );
});

test("groups that were named by hand have ids of their own, and no node has the id 0", () => {
  expect(clusterIdOf("local")).not.toBe(clusterIdOf("default"));
  expect(nodeIdOf(1n << 53n)).toBe(1);
});
