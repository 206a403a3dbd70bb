// Runs application.mjs in a worker of node:cluster, and prints how that ends.
import cluster from "node:cluster";

cluster.setupPrimary({ exec: "application.mjs" });
cluster.fork().on("exit", (status, signal) => console.log(`ended with ${status ?? signal}`));
