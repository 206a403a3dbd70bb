import { networkWords } from "./network/rows.ts";
import { peerWords } from "./peers/peer-builds.ts";
import { redisRows } from "./redis/measure-redis.ts";
import { threadParts } from "./thread/measure-thread.ts";

/** What `--help` prints. */
export const usage: string = `Usage: npm run bench -- [--quick] [--core] [--whole] [--failover] [--counts]
                            [--catch-up] [--releases [--against DIR]]
                            [--growth] [--store] [--locks] [--jobs] [--typed] [--forming] [--skeleton]
                            [--backup] [--http] [--hosts] [--spread] [--peers [--server] [--only NAME,...]]
                            [--thread [--only PART,...]] [--minutes N] [--json FILE] [--dir DIR]
                            [--redis [--only ROW,...] [--seconds N] [--keys N] [--alone | --against DIR]]
                            [--arbiter [--against DIR]] [--whole --against DIR] [--sqlite]
                            [--large [--against DIR]] [--catch-up --against DIR] [--own-runtime]
       npm run bench -- --whole (--peers [--only NAME,...] | --against DIR) --round-trip MS [--quick]
       npm run bench -- --etcd [--quick] [--json FILE] [--dir DIR]
       npm run bench -- --network [--quick] [--only WORD,...] [--against DIR] [--minutes N]
                            [--json FILE] [--dir DIR]
       npm run bench -- --charts [--json FILE]...

  --quick      fewer rounds and less of everything: a look, not a measurement
  --core       the core, in one process
  --whole      the whole, in a process for each replica, with 3, 5 and 7 voters
  --failover   how long a group cannot write after it has lost its leader, with default options
  --counts     what an entry costs in allocations, copies, syncs, calls and frames
  --releases   the rate of three replicas, in turns with those of 0.3.0 and of the last release
  --redis      rate limits, locks, expiring keys and reads of three instances, beside plain and replicated
               Redis, and HTTP servers that limit their requests; starts redis-server from the PATH, or the
               program in REDIS_BIN
  --catch-up   followers that are up to 10,000,000 entries, 200 terms or a snapshot of 1 GiB behind
  --large      commands of 4 KiB, with an empty and a live heap: rate, collections, memory, new buffers
  --growth     cost per entry as the log and the group grow, and memory as time goes by
  --store      the store beside a bare replica; its reads and watches; 1,000,000 keys and leases
  --locks      locks and leaders; beside redlock, if redis-server is installed
  --jobs       2,000 jobs in a member and in a client: idle, and all due at once
  --typed      commands and snapshots of typed state, with up to 1,000,000 keys
  --forming    groups that form themselves: starts, deploys, kills, 30 idle instances, 1,000 replaced ones
  --backup     what a backup of 100 MB adds to the calls of such a group
  --arbiter    such a group with MinIO: the cost of calls, outages of the target and of DNS, a lone survivor
  --thread     three instances whose members have threads of their own, beside three on the caller's thread
  --sqlite     examples/sqlite beside one SQLite, and a member that joins 2 GB; needs 12 GB of disk
  --skeleton   replicas beside three processes that only frame, checksum, sync and acknowledge
  --http       the leader's processor time for a write to quorate serve, beside node:http alone
  --hosts      1,000 groups on three hosts: idle, starting, after a kill; 16 and 64 busy groups
  --spread     the work and memory of each of 3, 9, 27 and 81 hosts, counted in the simulator
               Without any of these: the first six.
  --seconds N  how long one measurement of --redis takes (4; with --quick 0.5)
  --keys N     how many keys expire together in --redis (1000000; with --quick 10000)
  --alone      with --redis: only Quorate's side, with the processor time of a call
  --against DIR with --redis, --large or --arbiter: only Quorate, in turns with the built checkout in DIR
               with --releases: also a group of DIR
               with --whole or --catch-up: the loads of --peers, in turns with DIR after npm run build there
               with --network: also groups of DIR ("old"), or with a leader of one build and followers of
               the other ("new-leader", "old-leader")
  --minutes N  how long the memory is watched under load, with --growth (1; an hour shows most)
               with --network: how long the rows of "fault" and "even" are watched (1)
  --peers      beside other systems instead, the first three and --server, or some of them, or --catch-up or
               --hosts: builds the others first, and takes turns with them
  --round-trip MS with --whole, and --peers or --against: on emulated links with this round trip instead of
               loopback; needs what --network needs
  --server     with --peers: writes over HTTP to quorate serve, beside writes over gRPC to etcd
  --only NAMES with --peers: only these of ${peerWords.join(",")}
               with --thread: only these of ${threadParts.join(",")}
               with --redis: only these of ${redisRows.join(",")}
               with --network: only the rows with these words, from any of these lists:
                 ${networkWords.map((words) => words.join(",")).join("\n                 ")}
  --network    only groups on emulated links and disks, beside etcd: with more writes than they carry
               ("overload"), with a slow leader or a cut link ("fault"), with members that all fare alike
               ("even"), and across zones and regions ("layout"); needs Linux, gcc, iproute2, user
               namespaces and /dev/net/tun
  --etcd       only quorate etcd beside etcd 3.6, under the same Go client: puts, ranges, watches, memory
  --charts     only draws the charts of docs/charts from the JSON file, or from several
  --own-runtime measures on this Node.js even if it is older than 24, instead of installing 24
  --json FILE  where the figures go for machines (bench/results/latest.json)
  --dir DIR    the disk to measure on (bench/results)`;
