// Command etcd-3.6 is the server of etcd as it is, in the version whose answers Quorate gives.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
