import { statuses } from "./general-help.ts";

/** The text after the options of `local`. */
export const localHelp = `
Examples:
  $ quorate local
  $ quorate local --nodes 5 --data-dir /tmp/five --http-port 9001 --peer-port 9101

Node n listens on the given ports plus n - 1. The data is kept for the next start. Each node serves
the dashboard at its address for clients, and etcd's API unless the port for that is taken.`;

/** The text after the options of `dashboard`. */
export const dashboardHelp = `
Examples:
  $ quorate dashboard --open
  $ quorate dashboard --out site/raft

This needs no group. To see a live one, open the address of any of its nodes: each serves the same page.
The variable BROWSER names the program for --open. Ctrl-C ends the command.`;

/** The text after the options of `serve`. */
export const serveHelp = `
Example: any number of equal instances, which form a group by themselves
  $ export QUORATE_SECRET=...        the same for all, from: quorate secret
  $ quorate serve --discover quorate-peers:7001 --http 0.0.0.0:8001 --token-file tokens

An instance takes no --id and no --cluster. By default, it serves at 127.0.0.1:8001 and keeps its log in
./quorate-data. The flags from --discover to --no-leaves-at-signal have variables, such as QUORATE_ZONE and
QUORATE_MAY_FOUND=0. So do --http, --data-dir, --cluster-id, --listen, --advertise, --format-max,
--token-file, --insecure, --secret-file and the three files for peers. A flag overrides its variable. A fixed
member reads only QUORATE_SECRET and QUORATE_SECRET_FILE, and needs --id, --cluster, --http and --data-dir.

Example: the first of three fixed members
  $ quorate serve --id 1 --cluster 1=10.0.0.1:7001,2=10.0.0.2:7001,3=10.0.0.3:7001 \\
      --http 0.0.0.0:8001 --data-dir /var/lib/quorate \\
      --secret-file secret --tls-cert node-1.pem --tls-key node-1.key --token-file tokens

Example: a fourth node, which joins them and asks to be added
  $ quorate serve --id 4 --cluster 4=10.0.0.4:7001 --http 0.0.0.0:8001 \\
      --data-dir /var/lib/quorate --join https://10.0.0.1:8001,https://10.0.0.2:8001 --join-ca ca.pem \\
      --secret-file secret --tls-cert node-4.pem --tls-key node-4.key --token-file tokens

--cluster names the first members. It is used only if the data directory is empty: after that, the group
keeps track of its members itself. A node that joins need only name itself. With --join and no URLs, it
waits for quorate member add. With https URLs, it presents its own --tls-cert and its own token, and trusts
--join-ca, or else --tls-ca. If there are users, it logs in with QUORATE_USER and QUORATE_PASSWORD, or with
its certificate.

SIGTERM and SIGINT stop the node, and so does closing its terminal, except under nohup. A leader hands over
first, and an instance leaves its group. SIGUSR2 writes a flight record to the data directory. Exit status:
0 stopped, 1 failed, 2 cannot run with these settings, 5 a fixed member was removed from the group for good.
A node that stops refuses new requests, which clients can safely retry at another. It gives pending requests
up to 2 seconds, and takes up to 4 seconds to hand over the leadership.

Certificates and tokens are read again when their files change, and at once at SIGHUP. A certificate speaks
for node 1 of the cluster "default" if it names URI:quorate://default/1. If other machines can connect, peers must
present certificates or the secret, and clients certificates or tokens, unless --insecure is given.
A fixed member ignores its secret if it has --insecure or certificates for peers.`;

/** The text after the options of `witness`. */
export const witnessHelp = `
Example: the third voter beside two members that run your application
  $ quorate witness --id 3 --cluster 1=10.0.0.1:7001,2=10.0.0.2:7001,3=10.0.0.3:7001 \\
      --data-dir /var/lib/witness --secret-file secret

A witness votes and keeps the log, so it sees all commands. Give it the timing of the other members, and
their secret, as --secret-file or QUORATE_SECRET. Groups of servers, stores, groups that form themselves and
hosts take no witness. It needs --id, --cluster and --data-dir, and opens no port for clients.

SIGTERM and SIGINT stop it, and it handles other signals as quorate serve does. Exit status: 0 stopped,
1 failed, 2 cannot run with these settings, 5 it was removed from the group for good.`;

/** The text after the options of `secret`. */
export const secretHelp = `
Examples:
  $ export QUORATE_SECRET=$(quorate secret)
  $ (umask 077; quorate secret > secret)      for serve --secret-file

Give all members the same one. Whoever knows it can join the group, and read and change everything.
To change it without a pause, deploy OLD,NEW, then NEW,OLD, then NEW.`;

/** The text after the list of commands for members. */
export const memberHelp = `
Examples:
  $ quorate member add 4 10.0.0.4:7001 --dry-run
  $ quorate member add 4 10.0.0.4:7001
  $ quorate member replace 2 5 10.0.0.5:7001      node 2 lost its disk; node 5 takes its place
  $ quorate member set 1,3,5 --if-index 1234
  $ quorate member update 3 --priority 10

Each command describes the members that you want, not the steps to get there: if you do not know whether a
change took effect, run the same command again.

A new node is a learner until it has the data. If it stops before then, it may stay a learner until you run
promote. replace waits until the new node has the data, and then swaps the nodes in one step. If one of three
voters is dead, an add followed by a remove is worse: in between, every write needs all three living voters.

remove also works for a node that is down, as long as a majority of the voters runs. A leader hands over before
it is removed. A removed server exits with status 5, now and at every later start.

A node that starts at a new address tells the others. A voter with a higher priority takes over once it has all
the data and the present leader has led for ten election timeouts, which is ten seconds by default.

A group that forms itself needs none of these changes: its leader chooses the voters, and may undo yours.
Start and stop instances instead. There, remove drops a dead instance at once, but one that still runs joins
again under another id, and list shows only the last 32 of the removed ids.

Hosts of many groups have list, add, drain and remove, with --endpoints dir:PATH for any running host. Without
--timeout-ms, drain and remove wait for as long as copies move, up to an hour.`;

/** The text after the commands of `group`. */
export const groupHelp = `
Examples:
  $ quorate group list --endpoints dir:data/1
  $ quorate group remove acme --endpoints dir:data/1

Give the data directory of any running host. list needs no majority, and then shows what that host knows.
remove asks no question, and cannot be undone or cancelled: if it times out, the removal goes on by itself.`;

/** The text after the options of `snapshot save`. */
export const saveHelp = `
Examples for hosts, from any one of them:
  $ quorate snapshot save backups/ --all --endpoints dir:data/1
  $ quorate snapshot save backups/ --group acme --endpoints dir:data/1

In a folder, each file is named after its group, as acme.qsnap or carts@7.qsnap, and replaces an older one once it
is complete. --all goes on after a group has failed, and then exits with 1. It deletes nothing, but names the
files of groups that no longer exist. Without --timeout-ms, a file of a host may take an hour.`;

/** The text after the options of `forget-leader`. */
export const forgetLeaderHelp: string = `
Example: the leader's machine is gone
  $ quorate forget-leader --endpoints http://10.0.0.2:8001

Use this if you know that the leader is gone before the nodes notice: the node may then vote for another,
and forwards nothing more to the old leader. It starts no election by itself. If the leader is alive
after all, the node follows it again as soon as it hears from it, and the mistake costs at most one election.
Nodes notice a crashed process at once, but a dead machine only after an election timeout.
${statuses}`;

/** The text after the options of `snapshot restore`. */
export const restoreHelp = `
Example: the first instance of a group that forms itself
  $ quorate snapshot restore backup.qsnap --data-dir /var/lib/quorate

Example: a fixed member, which other nodes join later
  $ quorate snapshot restore backup.qsnap --id 1 --cluster 1=10.0.0.1:7001 --data-dir /var/lib/quorate

If --cluster lists several nodes, restore the same snapshot on each of them.

The new group has a name of its own, so that its nodes never talk to those of the old group. If you restore
the same snapshot again for a group of several nodes, give that group another name with --cluster-id.

Revisions and fencing tokens continue above those of the old group, with 16 digits. Watches, locks and leases
from before end with an error.

Examples for running hosts, through any one of them:
  $ quorate snapshot restore backups/acme.qsnap --group acme --endpoints dir:data/1
  $ quorate snapshot restore backups/ --group carts --as old-carts --endpoints dir:data/1
  $ quorate snapshot restore backups/ --all --endpoints dir:data/1

Every host must be running. A restore never overwrites a group, and after a crash each group is whole or absent.
--all skips the names that exist, so you can repeat it. Without --timeout-ms, a name may take an hour.

Exit status:
  0 done    1 the snapshot is damaged or has no state, the name exists, or --all has failed for a name
  2 wrong usage, or the directory is not empty    3 the hosts are unavailable    4 the outcome is unknown`;

/** The text after the options of `continue`. */
export const continueHelp = `
Examples:
  $ quorate continue
  $ quorate continue --data-dir /var/lib/quorate --dry-run
  $ kubectl exec -it POD -- npx --no-install quorate continue

Use this if a group that forms itself waits for voters that are gone for good. Run it once, inside any
running instance, as the user who owns the data directory. The instance need not be ready. The command shows
who is missing and what may be lost, and asks. If the missing voters are only cut off, two groups may serve.
The instance can be an application, a server, or a program that calls startReplica with discover. After you
confirm, the command waits up to 90 seconds for the group to serve.

--dry-run --json prints action, summary, missing and risks, and waitsFor if the instance waits. The action is:
  continue    the majority is lost. A new group begins from the newest log, or from a newer backup, unless
              the backup target shows that the former group still runs
  resume      the group has a majority, but cannot use its backup target. It serves again, with all its data
  none        the group serves, or is about to, so the command does nothing
  impossible  no log or backup is in sight, or the instance is starting, is shutting down or has only just
              lost its leader

Exit status:
  0 done, or not needed    1 not possible, not confirmed, or a voter came or went while the command asked
  2 wrong usage    3 no instance answers, nothing was done
  4 unknown: the order was sent, and the group does not serve yet`;

/** The text after the options of `recover`. */
export const recoverHelp = `
Examples:
  $ quorate recover --data-dir /var/lib/quorate --report
  $ quorate recover --data-dir /var/lib/quorate --into /var/lib/quorate-new
  $ quorate recover --data-dir a --data-dir b --into new --cluster-id docs-2 --yes
  $ quorate recover --data-dir /var/lib/quorate --other 2=5/1230,5/1234 --into /var/lib/quorate-new

Use this only if a majority of the voters is lost for good. Stop the surviving nodes first. The new group
continues from the one whose log reaches furthest. If they are on different machines, run --report on each
to see how far it reaches, and pass the results with --other. Before anything is done, the command shows what
will be kept and what may be lost, and asks for the name of the group. The directories that it reads are not
changed. A group that forms itself does not need this command: run quorate continue in an instance.

Exit status:
  0 done    1 damaged, or not confirmed    2 wrong usage, in use, a majority is there, or --force is needed`;

/** The text after the commands for logs. */
export const logHelp = `
Examples:
  $ quorate log verify /var/lib/quorate
  $ quorate log inspect /var/lib/quorate --entries 1200-1234

Batches and entries are shown as they were written: if two entries have the same index, the later one counts.
If the node is running, the last batch may still be being written: verify checks it again.
With --discover local, name one of the numbered folders. Files that end in .abandoned or .removed are an
instance's earlier log, and are not read: copy them to an empty directory, without that ending.

Exit status:
  0 the node can start from it    1 it is damaged, or there is none    2 wrong usage`;

/** The text after the options of `sim`. */
export const simHelp = `
Examples:
  $ quorate sim --seeds 1-1000
  $ quorate sim --minutes 30 --jobs 2
  $ quorate sim --level whole --service store --minutes 5
  $ quorate sim --seed 17 --print
  $ quorate sim --replay sim-failures/core-17.txt --print
  $ quorate sim --seed 17 --open

The same seed gives the same run everywhere. Seeds that fail are kept in a list, and for the first of them
also the smallest scenario that shows the failure; the next campaign begins with them. Ctrl-C ends a campaign
and prints its summary. With --open, the command serves the dashboard until Ctrl-C, and then exits with 0.

Exit status:
  0 all runs passed    1 a run failed    2 wrong usage`;

/** The text after the options of `check`. */
export const checkHelp = `
Formats: jsonl, specified in HISTORY.md of @quorate/sim; edn, as in Jepsen and Knossos; porcupine, the text
format of its tests. Models: register, kv, counter, list; each key is a separate object.

Examples:
  $ quorate check history.jsonl
  $ quorate check history.edn --model register --json
  $ quorate check kv.txt --format porcupine --budget 1000000

Exit status:
  0 linearizable    1 illegal    2 not a history    4 unknown: the budget ran out`;

/** The text after the options of `replay`. */
export const replayHelp: string = `
Examples:
  $ quorate replay data/1/flight-1.qfr                 every step and the outcome
  $ quorate replay data/1/flight-1.qfr --from 900 --to 950
  $ quorate replay data/1/flight-1.qfr --interactive   n, p, g STEP, s, q
  $ quorate replay data/1/flight-1.qfr --open          in a browser, until Ctrl-C

A node writes such a file to its data directory when it fails, and on SIGUSR2; flight-record copies one.
Exit status: 0 the outcome is as recorded, even if it was a failure; 1 it differs; 2 unreadable file.`;
