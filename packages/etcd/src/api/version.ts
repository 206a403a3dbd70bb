/** The version of etcd whose behaviour this server has. Clients choose their features by it. */
export const etcdVersion = "3.6.17";

/** What etcd calls the version of its cluster, and of its storage. */
export const clusterVersion = "3.6.0";
