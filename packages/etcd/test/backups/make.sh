#!/usr/bin/env bash
# Makes the files of this folder with a real etcd, 3.6.17 last time, and its etcdctl:
#   bash make.sh CLIENT_PORT PEER_PORT
#   snapshot.gz        what etcdctl snapshot save wrote
#   answers.jsonl      what etcd said of its keys and their hash, at each revision from the compacted one on
#   stopped.{db,wal}.gz  its data directory after SIGTERM; the log is without most of the zeros at its end
#   killed.{db,wal}.gz   the same after one more put, and SIGKILL
set -euo pipefail
url=http://127.0.0.1:$1 peer=http://127.0.0.1:$2 work=$(mktemp -d)
trap 'kill -9 "$pid" 2>/dev/null || true; rm -r "$work"' EXIT
login=()
ctl() { etcdctl --endpoints "$url" "${login[@]}" "$@"; }
start() {
  etcd --data-dir "$work/data" --listen-client-urls "$url" --advertise-client-urls "$url" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" \
    --bcrypt-cost 4 "$@" 2>>"$work/log" &
  pid=$!
  ctl --dial-timeout 30s --command-timeout 30s get anything
}
stop() { kill "-$1" "$pid"; wait "$pid" || true; }
keep() {
  gzip -9n <"$work/data/member/snap/db" >"$1.db.gz"
  head -c 32768 "$work"/data/member/wal/*.wal | gzip -9n >"$1.wal.gz"
}

start
lease=$(ctl lease grant 3600 | cut -d' ' -f2)
ctl put old first
ctl put old second
ctl put gone soon
ctl del gone
ctl put changed before
ctl put deleted "at the compacted revision"
printf '\nput pair/a 1\nput pair/b 2\n\n\n' | ctl txn
ctl put held on --lease "$lease"
ctl del deleted # revision 10
ctl put changed after
ctl put long "$(printf '%09000d' 7)"
printf '\nput z 1\ndel pair/a\nput $\xc3\xa4 2\n\n\n' | ctl txn
ctl put empty ""
ctl put deleted again
ctl compact 10 --physical
ctl role add reader
ctl role grant-permission reader read pair/ --prefix
ctl role grant-permission reader readwrite x --from-key
ctl role grant-permission reader write old
ctl user add root:secret
ctl user add ada:lovelace
ctl user add machine --no-password
ctl user grant-role ada reader
ctl auth enable
login=(--user root:secret)
# Until it starts again, etcd answers for the compacted revision with a hash from before the compaction.
stop TERM
start
ctl snapshot save "$work/snapshot"
gzip -9n <"$work/snapshot" >snapshot.gz
for revision in $(seq 10 15); do
  keys=$(ctl get "" --prefix --keys-only --rev "$revision" -w json)
  hash=$(ctl endpoint hashkv --rev "$revision" -w json | grep -o '"hash":[0-9]*')
  echo "{\"revision\":$revision,$hash,${keys#*\},}"
done >answers.jsonl
stop TERM
keep stopped
start --backend-batch-interval 1h
ctl put acknowledged "and only in the log"
stop KILL
keep killed
