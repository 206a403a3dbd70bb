// The texts that every command loads. Those of single commands are in help.ts.

/** The exit statuses of the commands that talk to servers. */
export const statuses = `
Exit status:
  0 done    1 no such key, or refused in the present state    2 wrong usage
  3 unavailable, nothing was done    4 unknown: it was sent and may or may not take effect
  6 a condition on keys is not met`;

/** The exit statuses of the commands that only hosts serve. */
export const hostStatuses = `
Exit status:
  0 done    1 not found, or refused in the present state    2 wrong usage
  3 unavailable, nothing was done    4 unknown: it was sent and may or may not take effect`;

/** The text after the list of commands. */
export const generalHelp: string = `
Examples:
  $ quorate local                    run a cluster of three on this machine
  $ quorate put greeting hello
  $ quorate get greeting
  $ quorate put workers/a me --if-absent --ttl 30
  $ quorate watch workers/
  $ quorate lock backup -- ./backup.sh
  $ quorate status --watch
  $ quorate dashboard --open         watch a simulated group in a browser
${statuses}`;

/** The text after the options of every command that talks to servers, before its exit statuses. */
export const clusterHelp = `
Any node will do: the command finds one that can serve. Without --endpoints, an application that
runs in QUORATE_DATA_DIR or ./quorate-data comes before the default ports. The endpoint dir:PATH
names another, or the data directory of a replica or a host.`;
